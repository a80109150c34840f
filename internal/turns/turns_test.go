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
			tenant := any(name)
			if name == '!' {
				tenant = Urgent
			}
			waiting[s.Acquire(func() any { return tenant })] = name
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
