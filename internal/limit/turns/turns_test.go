package turns

import "testing"

// Each letter is a caller of that tenant, and ! an urgent one. All wait for the only slot.
func TestOrder(t *testing.T) {
	for arrived, want := range map[string]string{
		"aaaabbc":  "abcabaa",
		"aab!":     "!aba",
		"a!!!!!!b": "!!!!a!!b",
		"!!!!!!":   "!!!!!!",
	} {
		s := New(1)
		if s.Acquire(nil) != nil {
			t.Fatal("the first caller waits")
		}
		waiting := map[<-chan struct{}]rune{}
		for _, name := range arrived {
			tenant := Tenant{User: string(name)}
			if name == '!' {
				tenant = Urgent
			}
			waiting[s.Acquire(func() Tenant { return tenant })] = name
		}
		served := ""
		for range arrived {
			s.Release()
			for turn, name := range waiting {
				select {
				case <-turn:
					served += string(name)
					delete(waiting, turn)
				default:
				}
			}
		}
		s.Release()
		if served != want || s.Free() != 1 {
			t.Errorf("%s: served %s and left %d slots free, want %s and 1", arrived, served, s.Free(), want)
		}
	}
}

func TestResizeLeavesHeldSlotsAlone(t *testing.T) {
	s := New(2)
	tenant := func() Tenant { return Own("a") }
	s.Acquire(tenant)
	s.Acquire(tenant)
	s.Acquire(tenant)
	s.Acquire(tenant)
	for i, step := range []struct {
		do            func()
		waiting, free int
	}{
		{func() { s.Resize(1) }, 2, 0},
		{s.Release, 2, 0},
		{s.Release, 1, 0},
		{func() { s.Resize(3) }, 0, 1},
		{s.Release, 0, 2},
	} {
		step.do()
		if waiting, free := len(s.tenants.items[Own("a")]), s.Free(); waiting != step.waiting || free != step.free {
			t.Errorf("step %d: got %d waiting and %d free, want %d and %d", i, waiting, free, step.waiting, step.free)
		}
	}
}
