// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "runtime/app/commands/copy/copy_job.hpp"
#include "runtime/app/commands/copy/work_directory.hpp"
#include "runtime/config/connector_config.hpp"

namespace sluice::app {

// The error for a failure that a connector has reported. `side` is "source" or "destination".
[[nodiscard]] Error copy_failure(std::string_view side, const std::string& code, const std::string& text, const std::string& hint);
[[nodiscard]] bool has_cause(const Error& failure, const std::string& code);

struct CopiedTable {
  std::string source{};  // as the source's status names it
  std::string name{};    // at the destination
  bool exists = false;
  std::uint64_t rows = 0;
  std::string uncounted{};  // why the sink cannot tell; `rows` is then 1
};

// The source and the sink of a copy, for calls before and after the job. Each call blocks.
class CopyEndpoints {
 public:
  // Both arguments outlive this object.
  CopyEndpoints(const CopyJob& job, const WorkDirectory& work);

  // Writes the job's configuration into the work directory, and loads it.
  [[nodiscard]] Result<void> configure(const CopyAttempt& attempt);
  [[nodiscard]] std::filesystem::path config_file() const { return work_.path() / "sluice.toml"; }
  [[nodiscard]] const std::shared_ptr<plugin::PluginCatalog>& plugins() const { return plugins_; }
  [[nodiscard]] const config::ConnectorConfig& sink() const { return sink_; }
  [[nodiscard]] const config::ConnectorConfig& source() const { return source_; }
  // Adds to a connector's hint the option that changes each setting that it names.
  [[nodiscard]] std::string with_options(const config::ConnectorConfig& connector, const std::string& hint) const;
  // Runs a detached action.
  [[nodiscard]] Result<boost::json::value> act(const config::ConnectorConfig& connector, std::string_view side, const char* action,
                                               const boost::json::object& arguments, const std::stop_token& stop = {});
  // Checks that the source can be read, and lists its tables. Call it before the functions below.
  [[nodiscard]] Result<void> check_source();
  [[nodiscard]] std::vector<std::string> source_tables() const;
  // Each has "schema" and "name".
  [[nodiscard]] const boost::json::array& tables() const { return tables_; }

  // Opens a declared sink once, within a deadline.
  [[nodiscard]] Result<void> check_destination();
  // Fails if the destination's files cannot hold `rows` rows. Returns false if the sink cannot tell.
  [[nodiscard]] Result<bool> check_files(std::uint64_t rows);

  // The remaining functions need a database as the destination.
  // Without `exact`, `rows` is 1 for a table that has any.
  [[nodiscard]] Result<std::vector<CopiedTable>> destination_tables(bool exact);
  [[nodiscard]] Result<void> check_databases_differ();
  [[nodiscard]] Result<void> empty_destination_tables();

  // These need a SQL database.
  // The number of records that the configured attempt has committed at the destination.
  [[nodiscard]] Result<std::uint64_t> committed_records();
  // Deletes the offsets of other copies into the same table, so that they cannot resume.
  [[nodiscard]] Result<void> supersede_other_attempts();
  // Deletes the offsets and table states that the configured attempt has stored at the destination.
  // `drops_tables` also drops the bookkeeping tables that are then empty.
  [[nodiscard]] Result<void> forget_attempt(bool drops_tables = false);

 private:
  [[nodiscard]] Result<void> try_to_open(const config::ConnectorConfig& connector, std::string_view side);
  [[nodiscard]] Result<boost::json::value> count_through_mirror(const char* step);
  [[nodiscard]] boost::json::object step_arguments(const char* step) const;
  [[nodiscard]] Result<boost::json::value> act_on_destination(const char* step);

  const CopyJob& job_;
  const WorkDirectory& work_;
  std::shared_ptr<plugin::PluginCatalog> plugins_;
  config::ConnectorConfig source_;
  config::ConnectorConfig sink_;
  boost::json::array tables_;
};

}  // namespace sluice::app
