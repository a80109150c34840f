package model

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"time"
)

// Intercept is a harness.Interceptor that gives a real object store the modeled delays. It holds
// each response back until that time has passed, so the store's own time counts toward it.
func (d *Delays) Intercept(w http.ResponseWriter, r *http.Request, store http.Handler) {
	start := time.Now()
	response := httptest.NewRecorder()
	store.ServeHTTP(response, r)
	var delay time.Duration
	if r.Method == http.MethodPut {
		delay = d.Put(r.ContentLength)
	} else {
		delay = d.Get(int64(response.Body.Len()))
	}
	time.Sleep(delay - time.Since(start))
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w) // the broker cancels the loser of two racing uploads
}
