package kube

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"kaasd/internal/ctxtime"
)

const (
	batchDelay = 100 * time.Millisecond // between two passes, so that a burst causes few writes
	retryDelay = 2 * time.Second        // after a failed pass
)

// Syncer keeps credentials.json in a Secret up to date with the KafkaUser resources.
type Syncer struct {
	options    Options
	log        *zap.Logger
	metrics    metrics
	connection *rest.Config
	secretAPI  client
	changed    chan struct{}

	written                atomic.Bool // the last pass succeeded
	userWatch, secretWatch watchHealth

	// Owned by Run.
	userAPI             client
	planner             planner
	passwords, statuses *taskQueue
	published           file // the last version written; nil before the Secret is first read
}

// New returns a Syncer for valid options. It does not contact the API server.
func New(o Options, log *zap.Logger, reg prometheus.Registerer) (*Syncer, error) {
	config, namespace, err := o.connection()
	if err != nil {
		return nil, fmt.Errorf("load the kubeconfig: %w", err)
	}
	s := &Syncer{
		options: o, log: log.With(zap.String("namespace", namespace)), connection: config, changed: make(chan struct{}, 1),
		planner: planner{credentialsSecret: o.Secret, secretPrefix: o.SecretPrefix, authorizer: o.Authorizer, maxSize: maxFileSize},
	}
	s.metrics = newMetrics(reg, func() bool { return s.Ready() == nil })
	if s.secretAPI, err = newClient(config, schema.GroupVersionKind{Version: "v1", Kind: "Secret"}, namespace, "secrets", &secret{}); err != nil {
		return nil, fmt.Errorf("create the Secret client: %w", err)
	}
	return s, nil
}

// Ready returns why the Secret may be outdated, or nil.
func (s *Syncer) Ready() error {
	switch {
	case !s.userWatch.healthy():
		return errors.New("the KafkaUser resources are not being watched")
	case !s.secretWatch.healthy():
		return errors.New("the Secrets are not being watched")
	case !s.written.Load():
		return errors.New("the credentials Secret is not up to date")
	}
	return nil
}

// Run synchronizes until ctx ends. It retries every failure.
func (s *Syncer) Run(ctx context.Context) {
	for {
		var err error
		if s.userAPI, err = s.discoverUserAPI(ctx); err == nil {
			s.log.Info("watching KafkaUser resources", zap.Stringer("api_version", s.userAPI.rest.APIVersion()))
			s.follow(ctx)
		} else if ctx.Err() == nil {
			s.reportError("cannot list the KafkaUser resources", zap.Error(err))
		}
		if !ctxtime.Sleep(ctx, retryDelay) {
			return
		}
	}
}

// follow synchronizes until ctx ends or the API server stops serving the version of userAPI.
func (s *Syncer) follow(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, withdrawn := context.WithCancel(ctx)
	defer withdrawn()
	defer s.written.Store(false)
	userSource := s.observed(s.userAPI.listWatch(s.options.Selector, ""), &s.userWatch, withdrawn)
	users := newInformer(&s.userWatch, (*kafkaUser).prepare, s.wake)
	// Helm's release records are large and hold no passwords.
	secretSource := s.observed(s.secretAPI.listWatch("", "type!=helm.sh/release.v1"), &s.secretWatch, withdrawn)
	secrets := newInformer(&s.secretWatch, func(cached *secret) {
		if cached.Name != s.options.Secret && cached.Name != s.options.ClientCASecret {
			cached.trim()
		}
	}, s.wake)
	wg.Go(func() { users.run(ctx, userSource, &kafkaUser{}) })
	wg.Go(func() { secrets.run(ctx, secretSource, &secret{}) })
	s.passwords = startTaskQueue(ctx, &wg, s.taskFailed("cannot create the password Secret"))
	s.statuses = startTaskQueue(ctx, &wg, s.taskFailed("cannot update the status"))
	for {
		// With one cache outdated, a pass would recreate the password of a deleted user.
		var delay time.Duration
		if s.userWatch.open() && s.secretWatch.open() {
			delay = s.finishPass(s.pass(ctx, users.objects(), secrets.objects()))
		}
		if !ctxtime.Sleep(ctx, delay) || !receive(ctx, s.changed) {
			return
		}
	}
}

// receive waits for c and returns false if ctx ends first.
func receive[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-c:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// wake requests another pass.
func (s *Syncer) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// pass writes the file for the cached objects and schedules the other writes.
func (s *Syncer) pass(ctx context.Context, users []*kafkaUser, secrets []*secret) error {
	byName := make(map[string]*secret, len(secrets))
	for _, cached := range secrets {
		byName[cached.Name] = cached
	}
	target := byName[s.options.Secret]
	if target != nil && !target.managed() {
		return fmt.Errorf("it was not created by kaasd-sync (to overwrite it, add the label %s=%s)", managedByLabel, managerName)
	}
	if target != nil && s.published == nil {
		var err error
		if s.published, err = decodeFile(target.Data[fileKey]); err != nil {
			s.log.Warn("the credentials Secret is invalid and is rebuilt from the resources", zap.Error(err))
		}
	}
	next := s.planner.plan(users, byName, s.published)
	if next.incomplete {
		s.wake()
		if s.published == nil {
			return errDeriving
		}
	}
	if err := s.publish(ctx, target, next.file); err != nil {
		return err
	}
	s.schedulePasswords(next.outcomes, byName)
	if brokers, err := s.options.clientEndpoint(byName); err == nil {
		warnOfClientFiles(next.outcomes, byName, brokers)
	}
	s.scheduleStatuses(next.outcomes)
	s.metrics.countUsers(next.outcomes)
	return nil
}

// errDeriving postpones a file that is built from scratch. A running broker would
// disconnect the users whose keys are still missing.
var errDeriving = errors.New("SCRAM keys are being derived")

// finishPass records the result of a pass and returns the minimum delay before the next.
func (s *Syncer) finishPass(err error) time.Duration {
	switch {
	case err == nil:
		if !s.written.Swap(true) {
			s.log.Info("kaasd-sync ready", zap.Int("users", len(s.published)))
		}
	case isStale(err), errors.Is(err, errDeriving), errors.Is(err, context.Canceled):
		// Not a failure. The event that refreshes a stale cache starts the next pass.
	default:
		s.written.Store(false)
		s.reportError("cannot write the credentials Secret", zap.String("secret", s.options.Secret), zap.Error(err))
		s.wake()
		return retryDelay
	}
	return batchDelay
}

// publish writes f unless target, which is nil if the Secret does not exist, contains it.
func (s *Syncer) publish(ctx context.Context, target *secret, f file) error {
	text := f.encode()
	if target == nil || !bytes.Equal(text, target.Data[fileKey]) {
		if err := s.writeSecret(ctx, target, map[string][]byte{fileKey: text}); err != nil {
			return err
		}
		s.log.Info("credentials written", zap.String("secret", s.options.Secret), zap.Int("users", len(f)), zap.Int("bytes", len(text)))
	}
	s.published = f
	s.metrics.fileSize.Set(float64(len(text)))
	return nil
}

func (s *Syncer) writeSecret(ctx context.Context, target *secret, data map[string][]byte) error {
	next := newSecret(s.options.Secret, data)
	if target == nil {
		return s.secretAPI.create(ctx, next)
	}
	next.ObjectMeta = target.ObjectMeta
	return s.secretAPI.update(ctx, next)
}

// schedulePasswords queues the missing password Secrets, and records in outcomes why
// earlier attempts failed.
func (s *Syncer) schedulePasswords(outcomes []outcome, secrets map[string]*secret) {
	endpoint, endpointErr := s.options.clientEndpoint(secrets)
	tasks := map[string]task{}
	for i, o := range outcomes {
		if !o.generate {
			continue
		}
		if endpointErr != nil {
			outcomes[i].problem = problemf(reasonPasswordUnavailable, "cannot create the password Secret: %v", endpointErr)
			continue
		}
		tasks[o.user.Name] = func(ctx context.Context) error {
			return s.secretAPI.create(ctx, newPasswordSecret(o.secret, s.userAPI.rest.APIVersion().String(), o.user, endpoint))
		}
		if err := s.passwords.lastError(o.user.Name); err != nil && !isStale(err) {
			outcomes[i].problem = problemf(reasonPasswordUnavailable, "cannot create the password Secret: %v", err)
		}
	}
	s.passwords.replace(tasks)
}

// scheduleStatuses queues the statuses that have changed.
func (s *Syncer) scheduleStatuses(outcomes []outcome) {
	tasks, now := map[string]task{}, time.Now()
	for _, o := range outcomes {
		if o.entry == nil && o.problem == nil {
			continue
		}
		if status := o.status(now); !status.equal(o.user.status) {
			tasks[o.user.Name] = func(ctx context.Context) error { return s.writeStatus(ctx, o.user, status) }
		}
	}
	s.statuses.replace(tasks)
}

func (s *Syncer) writeStatus(ctx context.Context, u *kafkaUser, status userStatus) error {
	if err := s.userAPI.patchStatus(ctx, u, status); err != nil {
		return err
	}
	for _, c := range status.Conditions {
		if c.Reason != reasonApplied {
			s.log.Warn("KafkaUser is not fully applied", zap.String("user", u.Name), zap.String("reason", c.Reason), zap.String("error", c.Message))
		}
	}
	return nil
}

func (s *Syncer) taskFailed(message string) func(user string, err error) {
	return func(user string, err error) {
		if !isStale(err) {
			s.reportError(message, zap.String("user", user), zap.Error(err))
			s.wake()
		}
	}
}

func (s *Syncer) reportError(message string, fields ...zap.Field) {
	s.metrics.errors.Inc()
	s.log.Warn(message, fields...)
}
