// Puts a key 20 times a second with etcd's Go client, and logs each call. See Tests/Campaigns/silence.
// Argument: endpoints.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	if err != nil {
		panic(err)
	}
	for range time.Tick(50 * time.Millisecond) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		_, err := client.Put(ctx, "/orders/1", "value")
		cancel()
		fmt.Println(began.UnixMilli(), time.Now().UnixMilli(), err == nil)
	}
}
