// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>

#include "runtime/modules/formats/protobuf_files.hpp"
#include "runtime/modules/registry/schemas/kinds.hpp"

namespace sluice::registry::schemas {

namespace pb = google::protobuf;

// What a linked file no longer shows of its source.
struct ProtoSpelling {
  // The map entries that are declared as messages. A payload's message indexes count these, and not the entries behind `map<K, V>`.
  std::set<const pb::Descriptor*> declared_entries;
  // Type names as written, by the full name of the element that uses them and of the type. The default is the full name.
  std::map<std::pair<std::string, std::string>, std::string> type_names;
};

// Whether the text has a `message` for this type, unlike for a group or the entry of a `map<K, V>`.
[[nodiscard]] bool is_declared_message(const pb::Descriptor& type, const ProtoSpelling& spelling);
// The layout of Confluent's registry. `sorted` orders imports, fields and enum values, but never messages. Throws FormatError.
[[nodiscard]] std::string print_protobuf(const pb::FileDescriptor& file, const ProtoSpelling& spelling, bool sorted);
[[nodiscard]] std::vector<std::string> compare_protobuf(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer);

}  // namespace sluice::registry::schemas
