package etcd

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// forgettableConn drops all data in both directions once its member has forgotten it.
type forgettableConn struct {
	net.Conn
	member *slowMember
	number int32
}

func (c *forgettableConn) isForgotten() bool { return c.number <= c.member.forgotten.Load() }

func (c *forgettableConn) Write(p []byte) (int, error) {
	if c.isForgotten() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *forgettableConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if err != nil || !c.isForgotten() {
			return n, err
		}
	}
}

const timeToReplace = slowAfter + dialAfter + replaceAfter

func TestForgottenConnectionsAreReplaced(t *testing.T) {
	for _, members := range []int{1, 3} {
		for name, want := range map[string]error{"write": errUnavailable, "read": nil, "renew": nil} {
			synctest.Test(t, func(t *testing.T) {
				m := &slowMember{}
				all := calls(t.Context(), newVirtualStore(t, []*slowMember{m, m, m}[:members]...))
				for range 2 {
					synctest.Wait()
					m.forgotten.Store(m.connections.Load())
					if took, err := timeCall(all[name]); !errors.Is(err, want) || took != timeToReplace {
						t.Errorf("%s with %d members: got %v after %v, want %v after %v", name, members, err, took, want, timeToReplace)
					}
					synctest.Wait()
					if took, err := timeCall(all["write"]); err != nil || took > 0 {
						t.Errorf("a write after the %s: got %v after %v, want success at once", name, err, took)
					}
				}
			})
		}
	}
}

func TestWriteIsNotRepeatedOnTheNewConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &slowMember{txn: time.Millisecond}
		s := newVirtualStore(t, m)
		time.AfterFunc(time.Microsecond, func() { m.forgotten.Store(1) }) // only the response is lost
		if _, err := s.Txn(t.Context(), write); !errors.Is(err, errReplaced) || m.txns.Load() != 1 {
			t.Errorf("got %v and %d transactions, want %v and 1", err, m.txns.Load(), errReplaced)
		}
	})
}

func TestConnectionStaysUnlessANewOneIsBetter(t *testing.T) {
	for name, forgotten := range map[string]int32{"slow member": 0, "network down": 1000} {
		synctest.Test(t, func(t *testing.T) {
			m := &slowMember{renew: 10 * time.Second}
			s := newVirtualStore(t, m)
			conn := s.members[0].conn.Load()
			m.forgotten.Store(forgotten)
			err := s.Renew(t.Context(), 1)
			if s.members[0].conn.Load() != conn || (err == nil) != (forgotten == 0) {
				t.Errorf("%s: got error %v, replaced: %v", name, err, s.members[0].conn.Load() != conn)
			}
		})
	}
}
