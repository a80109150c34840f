package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/object"
)

const (
	maxPageKeys  = 1000
	maxPageBytes = 8 << 20
)

// page is one response of ListObjectsV2.
type page struct {
	objects []object.Info
	next    string // continuation token; empty on the last page
}

// List implements object.Bucket.
func (b *Bucket) List(ctx context.Context, prefix string) iter.Seq2[object.Info, error] {
	return func(yield func(object.Info, error) bool) {
		for token := ""; ; {
			p, err := b.listPage(ctx, prefix, token, maxPageKeys)
			if err != nil {
				yield(object.Info{}, fmt.Errorf("list %s: %w", prefix, err))
				return
			}
			for _, info := range p.objects {
				if !yield(info, nil) {
					return
				}
			}
			if token = p.next; token == "" {
				return
			}
		}
	}
}

func (b *Bucket) listPage(ctx context.Context, prefix, token string, maxKeys int) (page, error) {
	query := url.Values{"list-type": {"2"}, "prefix": {b.prefix + prefix}, "max-keys": {strconv.Itoa(maxKeys)}}
	if token != "" {
		query.Set("continuation-token", token)
	}
	body, err := b.send(ctx, request{op: opList, method: http.MethodGet, query: query})
	if err != nil {
		return page{}, err
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, maxPageBytes))
	if err != nil {
		return page{}, err
	}
	return parsePage(data, b.prefix)
}

// parsePage parses a listing and removes root from its names.
func parsePage(data []byte, root string) (page, error) {
	var result struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		IsTruncated           bool
		NextContinuationToken string
		Contents              []struct {
			Key          string
			Size         int64
			LastModified time.Time
		}
	}
	if err := xml.Unmarshal(data, &result); err != nil {
		return page{}, fmt.Errorf("the response is not a bucket listing: %w (%s)", err, endpointHint)
	}
	var p page
	if result.IsTruncated {
		if p.next = result.NextContinuationToken; p.next == "" {
			return page{}, errors.New("a partial listing has no continuation token (the object store must support ListObjectsV2)")
		}
	}
	for _, c := range result.Contents {
		name, ok := strings.CutPrefix(c.Key, root)
		if !ok {
			return page{}, fmt.Errorf("the listing of %s contains %q", root, c.Key)
		}
		if name != "" { // web consoles create an empty object to represent a directory
			p.objects = append(p.objects, object.Info{Name: name, Size: c.Size, Modified: c.LastModified})
		}
	}
	return p, nil
}
