package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/kv"
)

// Options configures a Store. Changes require a restart.
type Options struct {
	Endpoints []string      // http or https URLs (cluster.etcd.endpoints)
	Prefix    string        // precedes every key, followed by a slash (cluster.prefix)
	TLS       *tls.Config   // for https; nil selects the defaults
	Wait      time.Duration // how long Connect retries while etcd is unavailable
	Timeout   time.Duration // how long a call waits while all members are slow; kept between 3 s and 20 s

	User         string // cluster.etcd.user; empty if etcd needs no password
	PasswordFile string // cluster.etcd.password.file; read for each login
}

var errUnsupportedVersion = errors.New("version 3.6 or later is required (get it from https://github.com/etcd-io/etcd/releases)")

// Connect returns a Store once a member with a quorum responds. It writes nothing.
func Connect(ctx context.Context, o Options, log *zap.Logger, reg prometheus.Registerer) (*Store, error) {
	s := &Store{
		prefix: o.Prefix + "/", timeout: min(max(o.Timeout, minTimeout), maxTimeout),
		user: o.User, passwordFile: o.PasswordFile,
		log: zap.NewNop(), connLog: log, metrics: newMetrics(reg),
	}
	for _, endpoint := range o.Endpoints {
		m, err := newMember(endpoint, o.TLS)
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
		s.members = append(s.members, m)
	}
	if err := s.waitUntilAvailable(ctx, o.Wait, log); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.log = log
	return s, nil
}

func (s *Store) waitUntilAvailable(ctx context.Context, wait time.Duration, log *zap.Logger) error {
	for deadline := time.Now().Add(wait); ; {
		errs := s.checkMembers(ctx, log)
		err := errors.Join(errs...)
		if errors.Is(err, errUnsupportedVersion) || errors.Is(err, errOtherCluster) {
			return err
		}
		if slices.Contains(errs, nil) {
			if err != nil {
				log.Warn("some etcd members are unavailable", zap.Error(err))
			}
			// A read needs a quorum and, with authentication, access to the prefix.
			if _, err = kv.Read(ctx, s, probeKey); err == nil {
				return nil
			}
		}
		if !time.Now().Before(deadline) {
			return err
		}
		if !ctxtime.Sleep(ctx, 200*time.Millisecond) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

// checkMembers returns one result per member. It waits only briefly for the others once one
// has responded.
func (s *Store) checkMembers(ctx context.Context, log *zap.Logger) []error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make([]error, len(s.members))
	var wg sync.WaitGroup
	for i, m := range s.members {
		wg.Go(func() {
			r, err := callMember(ctx, s, m, opStatus, statusRequest)
			if err == nil {
				time.AfterFunc(slowAfter, cancel)
			}
			switch {
			case errors.Is(err, rpctypes.ErrPermissionDenied): // early 3.6 releases require the root role
				log.Info("cannot check the version of an etcd member: permission denied", zap.String("endpoint", m.url))
			case errors.Is(err, context.Canceled):
				errs[i] = s.recordHealth(m, errTimeout)
			case err != nil:
				errs[i] = err
			case !isSupported(r.GetVersion()):
				errs[i] = fmt.Errorf("etcd %s runs version %s: %w", m.url, r.GetVersion(), errUnsupportedVersion)
			}
		})
	}
	wg.Wait()
	return errs
}

func statusRequest(ctx context.Context, m *member) (*pb.StatusResponse, error) {
	return pb.NewMaintenanceClient(m.conn.Load()).Status(ctx, &pb.StatusRequest{})
}

func isSupported(version string) bool {
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	return err == nil && (major > 3 || major == 3 && minor >= 6)
}
