//go:build e2e && !linux

package bench

func (g *growth) thinTraffic() { g.b.Skip("it counts the flushes of a loop device, which needs Linux") }
