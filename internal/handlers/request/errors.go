package request

import (
	"context"
	"errors"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// Code returns the protocol error code of err and counts it. An error without a code is
// logged, because the client does not see its text.
func (c *Call) Code(err error) kafka.Code {
	code := kafka.CodeOf(err)
	if code == kafka.NoError {
		return code
	}
	c.failed = true
	if code == kafka.UnknownServerError && errors.Is(err, context.Canceled) {
		return code // the client has disconnected, which must not look like a fault of the broker
	}
	c.Broker.CountError(c.Route, code)
	c.noteRejection(err, code)
	if code == kafka.UnknownServerError {
		if fields, ok := c.AllowLog(&c.Broker.FailureLog, err.Error); ok {
			c.Broker.Log.Error("unexpected error while handling request", append(fields, zap.String("api", c.Route.Name), zap.Error(err))...)
		}
	}
	return code
}

// CountError counts an error code in the metrics of a route. It is for code that runs after its
// call has ended; a handler uses Call.Code.
func (b *Broker) CountError(r *Route, code kafka.Code) {
	b.metrics.errors.WithLabelValues(r.Name, code.String()).Inc()
}

// ErrorMessage returns the client-visible text of err, or nil if there is none.
func ErrorMessage(err error) *string {
	msg := kafka.MessageOf(err)
	if msg == "" {
		return nil
	}
	return &msg
}

// LimitMessage is like ErrorMessage, for an error that a tenant's limit may have caused. A client
// that uses a shared topic or group does not learn its owner's name, limits or usage.
func (c *Call) LimitMessage(err error) *string {
	if err == nil {
		return nil
	}
	var rejection *tenant.Rejection
	if !errors.As(err, &rejection) || rejection.Cause == tenant.Full || c.TenantClient().MaySeeLimitsOf(rejection.Tenant) {
		return ErrorMessage(err)
	}
	return new("another tenant owns this resource, and has reached its limit on " + rejection.Resource.String())
}

// SuccessMessage is the error message that Kafka sends on success in some responses, such as those
// of FindCoordinator up to v3. It must not be modified.
var SuccessMessage = "NONE"

// Recode replaces the code of err if it is from.
func Recode(err error, from, to kafka.Code) error {
	if kafka.CodeOf(err) != from {
		return err
	}
	return kafka.Errorf(to, "%s", kafka.MessageOf(err))
}

// FailRemaining sets the nil entries of errs to err and returns errs.
func FailRemaining(errs []error, err error) []error {
	for i := range errs {
		if errs[i] == nil {
			errs[i] = err
		}
	}
	return errs
}
