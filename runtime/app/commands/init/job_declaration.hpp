// SPDX-License-Identifier: Apache-2.0
// What a connector produces or accepts. docs/reference/job-declaration.md specifies the text.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "core/base/result.hpp"
#include "runtime/plugin/plugin.hpp"

namespace sluice::app {

enum class RecordKind : std::uint8_t { kBytes, kObjects, kRows, kChanges };

// The kind in a sentence, such as "change events".
[[nodiscard]] std::string_view describe(RecordKind kind);

// A sink's settings for one kind of record.
struct JobAcceptance {
  boost::json::object file{};        // a part of the connector's file
  std::vector<std::string> wants{};  // offers of the source
};

// A source's settings for a sink that wants them.
struct JobOffer {
  boost::json::object file{};
  bool has_one_topic = false;  // the source then routes no records
  bool sends_changes = false;  // instead of what it produces otherwise
};

struct JobDeclaration {
  boost::json::object start{};
  std::vector<std::string> unique_names{};
  std::string directory{};
  RecordKind produces = RecordKind::kObjects;
  std::string topics{};  // a glob; empty if the source writes only its own topic
  std::map<std::string, JobOffer, std::less<>> offers{};
  std::map<RecordKind, JobAcceptance> accepts{};
  std::vector<std::string> variants{};
};

// `sluice mirror verify` needs this action at both ends.
inline constexpr const char* kCompareAction = "compare_describe";
// The offer through which a change source and a sink form a mirror.
inline constexpr const char* kMirrorOffer = "mirror";
// Wanted for every sink that takes the records as objects or bytes.
inline constexpr const char* kAppendOnlyOffer = "append_only";

// Returns the defaults for a connector that declares nothing. A variant that it lacks changes nothing.
[[nodiscard]] Result<JobDeclaration> read_job_declaration(const plugin::ConnectorDescriptor& connector, std::string_view variant);

}  // namespace sluice::app
