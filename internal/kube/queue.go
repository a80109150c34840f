package kube

import (
	"context"
	"maps"
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"
)

const queueWorkers = 4

// task is an idempotent API request.
type task func(context.Context) error

// taskQueue runs the latest task of each key in the background, and retries it with
// exponential backoff. It is safe for concurrent use.
type taskQueue struct {
	keys   workqueue.TypedRateLimitingInterface[string]
	failed func(key string, err error)

	mu     sync.Mutex
	tasks  map[string]task
	errors map[string]error // of the tasks that await a retry
}

// startTaskQueue starts workers in wg that run until ctx ends.
func startTaskQueue(ctx context.Context, wg *sync.WaitGroup, failed func(key string, err error)) *taskQueue {
	backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[string](250*time.Millisecond, time.Minute)
	q := &taskQueue{keys: workqueue.NewTypedRateLimitingQueue(backoff), failed: failed, errors: map[string]error{}}
	context.AfterFunc(ctx, q.keys.ShutDown)
	for range queueWorkers {
		wg.Go(func() {
			for key, closed := q.keys.Get(); !closed && ctx.Err() == nil; key, closed = q.keys.Get() {
				q.run(ctx, key)
			}
		})
	}
	return q
}

// replace sets the outstanding tasks. A key that awaits a retry keeps its delay.
func (q *taskQueue) replace(tasks map[string]task) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.tasks = tasks
	maps.DeleteFunc(q.errors, func(key string, _ error) bool { return tasks[key] == nil })
	for key := range tasks {
		if q.errors[key] == nil {
			q.keys.Add(key)
		}
	}
}

// lastError returns the error of a task that awaits a retry, or nil.
func (q *taskQueue) lastError(key string) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.errors[key]
}

func (q *taskQueue) run(ctx context.Context, key string) {
	defer q.keys.Done(key)
	q.mu.Lock()
	t := q.tasks[key]
	q.mu.Unlock()
	var err error
	if t != nil {
		err = t(ctx)
	}
	q.mu.Lock()
	q.errors[key] = err
	q.mu.Unlock()
	if err == nil || ctx.Err() != nil {
		q.keys.Forget(key)
		return
	}
	q.keys.AddRateLimited(key)
	q.failed(key, err)
}
