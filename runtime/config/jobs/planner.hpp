// SPDX-License-Identifier: Apache-2.0
// Derives the connectors of a job from what its source produces and its sinks accept. Job files, `init`, `copy` and the console use it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/jobs/topic_defaults.hpp"

namespace sluice::config {

struct JobMember {
  std::string key{};
  std::string plugin{};  // an id or a path
  PluginConnector connector{};
  JobDeclaration declaration{};
  boost::json::object base{};      // the part of a connector file that the derived settings start from
  boost::json::object settings{};  // the plugin settings that the user chose; the plan adapts to them but does not contain them
  bool has_transforms = false;     // of the user
  bool chooses_parser = false;     // the user's steps parse the whole payload, or are an empty list
  std::string unique_suffix{};     // keeps the unique names of several sources or sinks apart
  boost::json::value event{};      // the user's setting, or null
  bool encodes_output = false;     // the user has chosen an `output_format` other than JSON
  bool keeps_whole_rows = true;    // the user's steps and formats; see transform::keeps_whole_rows()
  bool reads_text = false;         // the user's `input_format` is text
  bool splits_payload = false;     // the user has a `split` step for the whole payload
  bool sets_key = false;           // the user has a `set_key` step
  bool shares_table = false;       // a sink may write the records of several sources to one table
};

struct JobSpec {
  JobMember source{};
  std::vector<JobMember> sinks{};  // at least one; the first one decides the layout of the source's records
  client::TopicName topic{};
  std::string unique_name{};                                  // for what the job creates at a server, such as a replication slot
  boost::json::object topic_defaults = job_topic_defaults();  // of a topic of change events
  bool owns_stream = false;                                   // no other job writes to it
  bool frees_events = false;                                  // `topic_defaults` cover every kind of record
  std::int64_t edition = 1;
};

inline constexpr std::string_view kLogOfRows =
    "writes a log, not a table: a row that the source sends again can be added again, and none is deleted";

struct PlannedSink {
  boost::json::object file{};
  bool ignores_keys = false;                 // the source sends rows, and this sink appends them
  boost::json::object rewritten_settings{};  // values that replace the user's
  std::string note{};                        // a sentence on the source's changes that this sink does not follow, if any
  bool needs_partial_rows = false;           // it gets whole rows, which would clear the columns of other sources
};

struct PlannedJob {
  boost::json::object source{};
  std::vector<PlannedSink> sinks{};
  bool routes_tables = false;  // each table has its own topic
  // The values of the source's settings whose change makes it start over. They include the user's.
  boost::json::object fixed_settings{};
};

// Whether the sink, with its settings, would take change events as such.
[[nodiscard]] bool takes_changes(const JobMember& source, const JobMember& sink);
// Fails with the reason if a sink cannot take the source's records. It does no I/O.
[[nodiscard]] Result<PlannedJob> plan_connectors(const JobSpec& job);

}  // namespace sluice::config
