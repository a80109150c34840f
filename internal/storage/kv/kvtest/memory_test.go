package kvtest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
)

func TestContract(t *testing.T) {
	for name, test := range Contract {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, NewMemory())
				test(t, NewFaulty(NewMemory()))
			})
		})
	}
}

func TestWatchEndsWithTheCause(t *testing.T) {
	m := NewMemory()
	f := NewFaulty(m)
	start := apply(t, m, kv.Put("a", one)).Revision - 1
	var err error
	for _, err = range f.Watch(t.Context(), "", start) {
		f.CutOff()
		apply(t, m, kv.Put("a", two))
	}
	equal(t, "cut off", errors.Is(err, fault.ErrInjected), true)
	m.Compact()
	for _, err = range m.Watch(t.Context(), "", start) {
		break
	}
	equal(t, "compacted", errors.Is(err, errCompacted), true)
}

func TestLateTransactionKeepsItsValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory()
		f := NewFaulty(m)
		f.SetFault(fault.Fault{Outcome: fault.ApplyLate, Delay: time.Second})
		value := []byte("1")
		_, err := f.Txn(t.Context(), kv.Txn{Then: []kv.Op{kv.Put("a", value)}})
		equal(t, "failed", errors.Is(err, fault.ErrInjected), true)
		value[0] = '2'
		apply(t, m, kv.Put("a", value))
		time.Sleep(time.Minute)
		equal(t, "value", apply(t, m, kv.Get("a")).Entries[0].Value, one)
	})
}
