package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/input/watch"
)

const (
	fileReloadInterval = time.Second
	roleReloadInterval = 10 * time.Second
)

// credentialCache reloads credentials when a request needs them, at most once per
// interval. If that fails, the previous credentials stay active.
type credentialCache struct {
	load     func() (credentials.Value, error)
	remote   bool // load may call a service, with a timeout
	mount    watch.Mount
	interval time.Duration
	log      *zap.Logger
	valid    prometheus.Gauge
	active   atomic.Pointer[credentials.Value]

	mu     sync.Mutex // serializes reloads
	loaded time.Time
	failed bool
}

func newCredentialCache(o Options, log *zap.Logger, valid prometheus.Gauge) (*credentialCache, error) {
	c := &credentialCache{remote: o.Role, log: log, valid: valid, loaded: time.Now()}
	if o.Role {
		c.load, c.interval = roleLoader(o), roleReloadInterval
	} else {
		c.load, c.interval = func() (credentials.Value, error) { return readCredentials(o.CredentialsFile) }, fileReloadInterval
		c.mount = watch.CheckMount(o.CredentialsFile, log)
	}
	value, err := c.load()
	if err != nil {
		return nil, err
	}
	c.active.Store(&value)
	valid.Set(1)
	return c, nil
}

// roleLoader returns a function that contacts the platform only when most of the
// lifetime of its credentials has passed.
func roleLoader(o Options) func() (credentials.Value, error) {
	role := credentials.New(&credentials.IAM{Client: &http.Client{Timeout: 5 * time.Second}, Region: o.Region, Endpoint: o.roleEndpoint})
	return func() (credentials.Value, error) {
		value, err := role.GetWithContext(nil)
		if err == nil && (value.AccessKeyID == "" || value.SecretAccessKey == "") {
			err = errors.New("the response has no access key")
		}
		if err != nil {
			return value, fmt.Errorf("cluster.s3.auth=role: obtain credentials: %w", err)
		}
		return value, nil
	}
}

// get waits for a credential service, or for another request's reload, only if the active
// credentials have expired.
func (c *credentialCache) get() *credentials.Value {
	active := c.active.Load()
	expired := !active.Expiration.IsZero() && time.Now().After(active.Expiration)
	if expired {
		c.mu.Lock()
	} else if !c.mu.TryLock() {
		return active
	}
	due := time.Since(c.loaded) >= c.interval
	if due && c.remote && !expired {
		go func() {
			defer c.mu.Unlock()
			c.reload()
		}()
		return active
	}
	defer c.mu.Unlock()
	if due {
		c.reload()
	}
	return c.active.Load()
}

func (c *credentialCache) reload() {
	value, err := c.load()
	err = cmp.Or(c.mount.Err(), err)
	switch {
	case err != nil && !c.failed:
		c.valid.Set(0)
		c.log.Warn("cannot reload the object store credentials; the previous ones stay active", zap.Error(err))
	case err == nil && (c.failed || value != *c.active.Load()):
		c.active.Store(&value)
		c.valid.Set(1)
		c.log.Info("reloaded the object store credentials")
	}
	c.loaded, c.failed = time.Now(), err != nil
}
