// The Go client of `bench api`. It asks through net/http, as kubectl and client-go do, but decodes no answer.
//
// Its first line of input is a Setup, and each further line an Order, which it answers with a Result. All are JSON.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

type Setup struct {
	Server, CA, Cert, Key, Token string
	// With HTTP2 the client is set up as client-go's: it offers HTTP/2, and accepts gzip.
	HTTP2    bool
	Patience float64
}

type Request struct {
	Method, Path, Type, Accept string
	Body                       []byte
}

// The requests of an Order are sent by Callers goroutines, each of which waits for its last answer. Before that,
// Watchers informers list Watch and then watch it. The order ends when each has seen Mark once for each request.
type Order struct {
	Requests []Request
	Callers  int
	Watch    Request
	Watchers int
	Mark     string
}

// A Result also says how the last answer was written.
type Result struct {
	Seconds, CPU   float64
	Protocol, Type string
	Compressed     bool
	// The server has ended so many watches, as kube-apiserver does with those that fall behind.
	Broken int32
}

type Client struct {
	http.Client
	Setup
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func newClient(setup Setup) *Client {
	authority, err := os.ReadFile(setup.CA)
	must(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	if setup.Cert != "" {
		pair, err := tls.LoadX509KeyPair(setup.Cert, setup.Key)
		must(err)
		config.Certificates = append(config.Certificates, pair)
	}
	transport := &http.Transport{TLSClientConfig: config, MaxIdleConnsPerHost: 100}
	transport.ForceAttemptHTTP2, transport.DisableCompression = setup.HTTP2, !setup.HTTP2
	return &Client{http.Client{Transport: transport}, setup}
}

func (c *Client) open(ctx context.Context, r Request) *http.Response {
	request, err := http.NewRequestWithContext(ctx, r.Method, c.Server+r.Path, bytes.NewReader(r.Body))
	must(err)
	request.Header.Set("Accept", r.Accept)
	if r.Type != "" {
		request.Header.Set("Content-Type", r.Type)
	}
	if c.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.Token)
	}
	response, err := c.Do(request)
	must(err)
	if response.StatusCode/100 != 2 {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 300))
		must(fmt.Errorf("a request was answered %d %q", response.StatusCode, text))
	}
	return response
}

// listAndWatch returns the number of marks in the list, and a watch that begins after it.
func (c *Client) listAndWatch(ctx context.Context, r Request, mark []byte) (int, io.Reader) {
	var list struct {
		Metadata struct{ ResourceVersion string }
	}
	text, err := io.ReadAll(c.open(ctx, Request{Method: r.Method, Path: r.Path, Accept: "application/json"}).Body)
	must(err)
	must(json.Unmarshal(text, &list))
	r.Path += "&allowWatchBookmarks=true&watch=true&resourceVersion=" + list.Metadata.ResourceVersion
	return bytes.Count(text, mark), c.open(ctx, r).Body
}

// follow says whether a watch has delivered so many marks before its end. It need not know how events are encoded.
func follow(watch io.Reader, mark []byte, wanted int) bool {
	buffer, kept := make([]byte, 64<<10), 0
	for wanted > 0 {
		n, err := watch.Read(buffer[kept:])
		data := buffer[:kept+n]
		wanted -= bytes.Count(data, mark)
		if err == io.EOF {
			break
		}
		must(err)
		if len(data) >= len(mark) { // the rest may be the beginning of a mark
			data = data[len(data)-len(mark)+1:]
		}
		kept = copy(buffer, data)
	}
	return wanted <= 0
}

func cpu() float64 {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func (c *Client) carryOut(order Order) (result Result) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(c.Patience*float64(time.Second)))
	defer cancel()
	var running sync.WaitGroup
	start := func(work func()) {
		running.Add(1)
		go func() { work(); running.Done() }()
	}
	for i := 0; i < order.Watchers; i++ {
		seen, watch := c.listAndWatch(ctx, order.Watch, []byte(order.Mark))
		start(func() {
			for !follow(watch, []byte(order.Mark), len(order.Requests)-seen) {
				atomic.AddInt32(&result.Broken, 1)
				seen, watch = c.listAndWatch(ctx, order.Watch, []byte(order.Mark))
			}
		})
	}
	queue := make(chan int, len(order.Requests))
	for i := range order.Requests {
		queue <- i
	}
	close(queue)
	began, used := time.Now(), cpu()
	for i := 0; i < order.Callers; i++ {
		start(func() {
			for at := range queue {
				response := c.open(ctx, order.Requests[at])
				_, err := io.ReadAll(response.Body)
				must(err)
				response.Body.Close()
				if at == len(order.Requests)-1 {
					result.Protocol, result.Type = response.Proto, response.Header.Get("Content-Type")
					result.Compressed = response.Uncompressed
				}
			}
		})
	}
	running.Wait()
	result.Seconds, result.CPU = time.Since(began).Seconds(), cpu()-used
	return result
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var setup Setup
	must(input.Decode(&setup))
	client := newClient(setup)
	for input.More() {
		var order Order
		must(input.Decode(&order))
		must(output.Encode(client.carryOut(order)))
	}
}
