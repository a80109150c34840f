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

	"kaasd/internal/storage/object"
)

const (
	maxPageKeys  = 1000
	maxPageBytes = 8 << 20
)

// List implements object.Bucket.
func (b *Bucket) List(ctx context.Context, prefix string) iter.Seq2[object.Info, error] {
	return object.ListPages(ctx, b, prefix)
}

// ListPage implements object.Pager.
func (b *Bucket) ListPage(ctx context.Context, prefix, token string) (object.Page, error) {
	page, err := b.listPage(ctx, prefix, token, maxPageKeys)
	if err != nil {
		return page, fmt.Errorf("list %s: %w", prefix, err)
	}
	return page, nil
}

func (b *Bucket) listPage(ctx context.Context, prefix, token string, maxKeys int) (object.Page, error) {
	query := url.Values{"list-type": {"2"}, "prefix": {b.prefix + prefix}, "max-keys": {strconv.Itoa(maxKeys)}}
	if token != "" {
		query.Set("continuation-token", token)
	}
	body, err := b.send(ctx, request{op: opList, method: http.MethodGet, query: query})
	if err != nil {
		return object.Page{}, err
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, maxPageBytes))
	if err != nil {
		return object.Page{}, err
	}
	return parsePage(data, b.prefix)
}

// parsePage parses a listing and removes root from its names.
func parsePage(data []byte, root string) (object.Page, error) {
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
		return object.Page{}, fmt.Errorf("the response is not a bucket listing: %w (%s)", err, endpointHint)
	}
	var p object.Page
	if result.IsTruncated {
		if p.Next = result.NextContinuationToken; p.Next == "" {
			return object.Page{}, errors.New("a partial listing has no continuation token (the object store must support ListObjectsV2)")
		}
	}
	for _, c := range result.Contents {
		name, ok := strings.CutPrefix(c.Key, root)
		if !ok {
			return object.Page{}, fmt.Errorf("the listing of %s contains %q", root, c.Key)
		}
		if name != "" { // web consoles create an empty object to represent a directory
			p.Objects = append(p.Objects, object.Info{Name: name, Size: c.Size, Modified: c.LastModified})
		}
	}
	return p, nil
}
