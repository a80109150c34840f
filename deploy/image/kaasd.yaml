# Default settings of the container image. Flags and environment variables
# override them.
listeners: PLAINTEXT://:9092
data.dir: /var/lib/kaasd
http.listen: :9404
