// Package packages tests each way to install kaasd, outside the checkout and without
// changing the system.
package packages
