package objecttest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object"
)

func TestContract(t *testing.T) {
	for name, test := range Contract {
		t.Run(name, func(t *testing.T) {
			test(t, NewMemory())
			test(t, NewFaulty(NewMemory()))
		})
	}
}

func TestLatePutKeepsItsContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory()
		f := NewFaulty(m)
		f.SetFault(fault.Fault{Outcome: fault.ApplyLate, Delay: time.Second})
		data := []byte("1")
		if err := object.Write(t.Context(), f, "a", data); !errors.Is(err, fault.ErrInjected) {
			t.Errorf("got %v, want %v", err, fault.ErrInjected)
		}
		data[0] = '2'
		checkMissing(t, m, "a")
		time.Sleep(time.Minute)
		if got, err := object.Read(t.Context(), m, "a"); string(got) != "1" {
			t.Errorf("got %q and error %v, want 1", got, err)
		}
	})
}
