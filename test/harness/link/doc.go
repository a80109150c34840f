// Package link puts clients at a distance from a test's servers, also on kernels without netem.
//
// A link is a pair of TUN devices, between which the test's process carries IP packets. TCP runs from end
// to end, so windows, slow start and resets behave as on a real path. A delaying proxy would hide them.
//
//	if !sandbox.Enter(t) { // skips the test where it cannot create a namespace
//		return
//	}
//	far := link.New(t, link.Options{RoundTrip: 80 * time.Millisecond})
//	address := link.FreeAddress() // start a server there
//	harness.Run(t, far.Command(harness.Command("kcat", "-L", "-b", address)))
//
// The test itself reaches that address without a delay. It needs Linux and iproute2.
package link
