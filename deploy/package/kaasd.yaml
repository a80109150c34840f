# Settings of the kaasd service. "kaasd config init" prints all of them.
# Set up authentication before you listen on other interfaces.
listeners: PLAINTEXT://localhost:9092
http.listen: localhost:9404
data.dir: /var/lib/kaasd
