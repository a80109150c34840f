//go:build !linux

package server

// hangupPoller needs epoll. On other systems the monitor peeks at each socket.
type hangupPoller struct{}

func newHangupPoller() *hangupPoller              { return nil }
func (h *hangupPoller) watch(*conn) bool          { return false }
func (h *hangupPoller) poll(to []uint64) []uint64 { return to }
func (h *hangupPoller) close()                    {}

// hungUp returns false, because an EOF after unread data is not detectable here.
func (c *conn) hungUp() bool { return false }
