// Package region derives the default of cluster.s3.region. It is apart from package s3 so
// that the configuration can show the value in a build without the S3 client.
package region

import (
	"cmp"
	"net/url"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// Of returns the region in the URL of an AWS endpoint, or else us-east-1.
func Of(endpoint string) string {
	var host string
	if u, err := url.Parse(endpoint); err == nil {
		host = u.Hostname()
	}
	return cmp.Or(s3utils.GetRegionFromURL(url.URL{Host: host}), "us-east-1")
}
