package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/metadata"

	"kaasd/internal/input/textfile"
	"kaasd/internal/input/watch"
)

// loginPause follows a rejected password, because each attempt costs etcd a bcrypt hash.
const loginPause = time.Second

var errPasswordFile = errors.New("cluster.etcd.password.file")

// ReadPassword returns the content of a password file without its final line break.
func ReadPassword(path string) (string, error) {
	data, err := watch.Read(path, 64<<10)
	if err == nil {
		data, err = textfile.Decode(data)
	}
	password := strings.TrimRight(string(data), "\n")
	switch {
	case err != nil: // without the path, which may be the password by mistake
		return "", fmt.Errorf("%w: %s", errPasswordFile, strings.ReplaceAll(err.Error(), path, "the file"))
	case password == "" || strings.Contains(password, "\n"):
		return "", fmt.Errorf("%w: the file must hold one line, the password", errPasswordFile)
	}
	return password, nil
}

// login holds the token of one member. A member forgets its tokens when it restarts, and
// expires those that were not used through it.
type login struct {
	token atomic.Pointer[string] // nil until the first login; empty if etcd needs none

	renewing *semaphore.Weighted // guards the fields below
	rejected time.Time
	err      error
}

// sendWithToken repeats a request once with a new token if etcd rejects the old one. etcd
// has not applied such a request, so this is safe for writes.
func sendWithToken[R response](ctx context.Context, s *Store, m *member, send request[R]) (r R, err error) {
	if s.user == "" {
		return send(ctx, m)
	}
	token := m.login.token.Load()
	if token != nil {
		r, err = send(withToken(ctx, token), m)
		if !needsNewToken(err) {
			return r, err
		}
	}
	if token, err = s.renewToken(ctx, m, token); err != nil {
		return r, err
	}
	return send(withToken(ctx, token), m)
}

func withToken(ctx context.Context, token *string) context.Context {
	if token == nil || *token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, *token)
}

func needsNewToken(err error) bool {
	err = rpctypes.Error(err)
	return errors.Is(err, rpctypes.ErrInvalidAuthToken) || errors.Is(err, rpctypes.ErrAuthOldRevision) || errors.Is(err, rpctypes.ErrUserEmpty)
}

// renewToken replaces a token, unless a concurrent call has done so.
func (s *Store) renewToken(ctx context.Context, m *member, old *string) (*string, error) {
	l := &m.login
	if err := l.renewing.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer l.renewing.Release(1)
	if token := l.token.Load(); token != old {
		return token, nil
	}
	if time.Since(l.rejected) < loginPause {
		return nil, l.err
	}
	password, err := ReadPassword(s.passwordFile)
	if err != nil {
		return nil, err
	}
	r, err := pb.NewAuthClient(m.conn.Load()).Authenticate(ctx, &pb.AuthenticateRequest{Name: s.user, Password: password})
	switch known := rpctypes.Error(err); {
	case errors.Is(known, rpctypes.ErrAuthNotEnabled):
		// Brokers get their password before authentication is enabled, or that would stop them.
		s.connLog.Warn("cluster.etcd.user is set, but etcd accepts anyone (run etcdctl auth enable)", zap.String("endpoint", m.url))
	case errors.Is(known, rpctypes.ErrAuthFailed):
		l.rejected, l.err = time.Now(), err
		return nil, err
	case err != nil:
		return nil, err
	}
	token := new(r.GetToken())
	l.token.Store(token)
	return token, nil
}
