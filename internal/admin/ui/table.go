package ui

import (
	_ "embed"
	"fmt"
	"html/template"
	"net/http"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
)

// Table is the content of the page for browsers without JavaScript.
type Table struct {
	Usage    report.Usage
	Rejected []report.ClientUsage // applications, shown as banners
	Problems []string             // shown as banners
}

//go:embed table.html
var tableHTML string

var tableTemplate = template.Must(template.New("table").Funcs(template.FuncMap{
	"name":    kafka.Label,
	"size":    bytesize.Approx,
	"percent": func(ratio float64) string { return fmt.Sprintf("%.0f%%", 100*ratio) },
}).Parse(tableHTML))

func serveTable(w http.ResponseWriter, t Table) {
	w.Header().Set("Content-Type", contentTypes[".html"])
	_ = tableTemplate.Execute(w, t) // fails only if the client has disconnected
}
