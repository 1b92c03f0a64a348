// SPDX-License-Identifier: Apache-2.0
// What a connector produces or accepts. docs/reference/job-declaration.md specifies the text.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "core/base/result.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::config {

inline constexpr std::int64_t kNewestEdition = 4;
// Of a job file without the key `edition`.
inline constexpr std::int64_t kUnnamedJobEdition = 2;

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
  bool has_one_topic = false;        // the source then routes no records
  bool sends_changes = false;        // instead of what it produces otherwise
  boost::json::object when{};        // the source's settings that it needs
  std::string table_name{};          // with one topic: the name template that stands in for a table's `{topic}`
  std::vector<std::string> sinks{};  // if any: the offer applies unasked if every sink is one of these connectors and takes rows
};

// How the console opens the connector without leaving anything at its server.
struct JobConnectionTest {
  boost::json::object settings{};  // plugin settings that replace the job's
  std::string creates{};           // what opening would leave behind; if set, there is no test
  std::string only_with{};         // a plugin setting without which it creates nothing
};

// The syntax of a source's setting `tables`.
struct JobTables {
  std::string all{};  // the pattern for every table; empty if the source cannot list them
  std::string quote{};
};

// Settings that apply beneath the user's.
struct JobDefaults {
  boost::json::object file{};
  std::int64_t edition = 0;            // the first edition that has them
  bool is_for_jobs_only = false;       // connector files do not get them
  boost::json::object when{};          // plugin settings that must have these values
  boost::json::object when_ends{};     // plugin settings that must end with one of these texts, in any case
  std::vector<std::string> unless{};   // plugin settings that must be absent
  std::vector<std::string> with{};     // plugin settings that must be present
  std::vector<std::string> sources{};  // if any: the job's source must be one of these connectors
};

[[nodiscard]] bool is_url_scheme(std::string_view text);

struct JobUrlScheme {
  boost::json::object settings{};  // includes those of all schemes
  std::int64_t port = 0;           // the default; 0 if there is none
};

// How the setting `url` and `sluice copy` make plugin settings from a URL. Their strings contain placeholders.
struct JobUrl {
  std::map<std::string, JobUrlScheme, std::less<>> schemes{};
  boost::json::object from_files{};
  boost::json::object from_database{};
  std::string idempotent_with{};                       // a setting that makes a replay harmless unless it is empty
  std::string key_field{};                             // a row with this field replaces the stored row that has the same value
  std::string form{};                                  // for people, such as "redis://HOST:PORT/DATABASE"
  std::string example{};                               // what `sluice init JOB` writes
  std::string token{};                                 // the setting for a login without a password
  std::vector<std::vector<std::string>> below_path{};  // the path goes before one setting of each list; no list is empty
  bool is_for_copy = true;
};

struct JobDeclaration {
  boost::json::object start{};
  std::vector<std::string> unique_names{};
  std::string directory{};
  RecordKind produces = RecordKind::kObjects;
  std::string topics{};                    // a glob; empty if the source writes only its own topic
  std::string key_setting{};               // the setting that names the key field of undescribed rows
  std::vector<std::string> event_lists{};  // lists: of a source's headers that become fields, or of a sink's identifying fields
  std::vector<std::string> refuses = {};   // sinks: "changes", or ids of sources
  std::map<std::string, JobOffer, std::less<>> offers{};
  std::map<RecordKind, JobAcceptance> accepts{};
  JobConnectionTest test{};
  JobTables tables{};
  std::optional<std::vector<std::string>> origin{};  // the settings that identify a source's server
  bool acknowledges = false;                         // the source's server drops a message once the log has it
  bool misses_updates = false;                       // the source does not read a row again when it changes
  bool sends_nulls = false;                          // a row has a null for each column without a value
  bool misses_late_rows = false;                     // the source does not read a row that is written at or before its cursor
  bool sends_deletes = false;                        // the source emits a tombstone for each deleted row
  std::vector<std::string> node_local_with{};        // settings that name local files
  std::vector<std::string> name_templates{};         // settings whose plugin takes an unknown placeholder as text
  std::vector<std::string> fixed_names{};            // settings whose plugin replaces no placeholder
  std::vector<JobDefaults> defaults{};
  JobUrl url{};
  std::vector<std::string> variants{};
  boost::json::object when{};            // of a variant: the plugin settings that select it in a job file
  std::int64_t tables_edition = 0;       // of a source's variant: the first edition whose jobs choose it for a sink that stores tables
  std::int64_t edition = 0;              // of a source's variant: the first edition whose jobs choose it for every sink
  boost::json::object before_edition{};  // with `edition`: a part of the source's file in an earlier job whose sink stores tables
};

// The offer through which a change source and a sink form a mirror.
inline constexpr const char* kMirrorOffer = "mirror";
// Wanted for every sink that takes the records as objects or bytes.
inline constexpr const char* kAppendOnlyOffer = "append_only";
// Wanted for every sink that gets events.
inline constexpr const char* kEventsOffer = "events";

// Returns the defaults for a connector that declares nothing. A variant that it lacks changes nothing.
[[nodiscard]] Result<JobDeclaration> read_job_declaration(const PluginConnector& connector, std::string_view variant);
// The same for the variant that these plugin settings select, if any.
[[nodiscard]] Result<JobDeclaration> declaration_for_settings(const PluginConnector& connector, const boost::json::object& settings);

// The part of a connector file that goes beneath these plugin settings. `source` is the id of the job's source.
[[nodiscard]] boost::json::object default_settings(const JobDeclaration& declaration, std::int64_t edition, bool is_in_job,
                                                   const boost::json::object& settings, std::string_view source = {});

// Whether `settings` has each member of `wanted`, with the same value. A list in `wanted` also matches each of its items.
[[nodiscard]] bool has_settings(const boost::json::object& settings, const boost::json::object& wanted);
// The JSON Schema of each plugin setting, by name.
[[nodiscard]] boost::json::object setting_schemas(const PluginConnector& connector);

}  // namespace sluice::config
