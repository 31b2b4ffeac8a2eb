// Compresses as a gRPC client does.
#pragma once

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/gzip_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <string>

namespace etcd {

inline std::string gzipped(const std::string& bytes) {
  namespace io = google::protobuf::io;
  std::string compressed;
  io::StringOutputStream to(&compressed);
  io::GzipOutputStream gzip(&to);
  io::CodedOutputStream(&gzip).WriteString(bytes);
  (void)gzip.Close();
  return compressed;
}

}  // namespace etcd
