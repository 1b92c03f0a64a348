// SPDX-License-Identifier: Apache-2.0
// Parses .proto files and links them with their imports. Everything here throws FormatError.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <functional>
#include <optional>
#include <set>
#include <string>

namespace sluice::format {

namespace pb = google::protobuf;

using FindProtoFile = std::function<std::optional<pb::FileDescriptorProto>(const std::string& name)>;

[[nodiscard]] pb::FileDescriptorProto parse_proto_text(const std::string& name, const std::string& text);
// Whether the compiler made this type for a `group` field.
[[nodiscard]] bool is_proto_group(const pb::Descriptor& type);

class ProtoFiles {
 public:
  // A file that `find` does not have may be well-known or built in. The result lives as long as this object.
  const pb::FileDescriptor& build(const std::string& name, const FindProtoFile& find);

 private:
  pb::DescriptorPool pool_;
  std::set<std::string> started_;
};

}  // namespace sluice::format
