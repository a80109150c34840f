package top

import (
	"slices"
	"unicode/utf8"
)

// handleKeys processes one read from the terminal. It ignores escape sequences,
// such as arrow keys.
func (v *view) handleKeys(keys string) (quit bool) {
	if len(keys) > 1 && keys[0] == keyEscape {
		return false
	}
	for _, key := range keys {
		switch {
		case key == keyInterrupt:
			return true
		case v.editing:
			v.editFilter(key)
		case key == 'q':
			return true
		default:
			v.command(key)
		}
	}
	return false
}

const (
	keyInterrupt = 3 // Ctrl-C
	keyEnter     = '\r'
	keyEscape    = 27
	keyBackspace = 127
)

func (v *view) command(key rune) {
	switch key {
	case 's':
		v.Sort = SortOrders[(slices.Index(SortOrders, v.Sort)+1)%len(SortOrders)]
	case 'p':
		v.paused = !v.paused
	case '/':
		v.editing = true
	case keyEscape:
		v.filter = ""
	}
}

func (v *view) editFilter(key rune) {
	switch {
	case key == keyEnter || key == '\n':
		v.editing = false
	case key == keyEscape:
		v.editing, v.filter = false, ""
	case key == keyBackspace || key == '\b':
		_, last := utf8.DecodeLastRuneInString(v.filter)
		v.filter = v.filter[:len(v.filter)-last]
	case key >= ' ' && key != utf8.RuneError:
		v.filter += string(key)
	}
}
