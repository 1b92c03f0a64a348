// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/mongodb_end.hpp"

#include <boost/json.hpp>

namespace sluice::app {

bool is_mongodb(const CopyAddress& address) {
  return address.is_declared() && (address.scheme == "mongodb" || address.scheme == "mongodb+srv");
}

Result<void> check_mongodb_source(const CopyJob& job) {
  if (job.source.database.empty()) return fail(Errc::kInvalidArgument, "the source's URL names no database; write mongodb://HOST/DATABASE");
  if (!job.options.query.empty()) return fail(Errc::kInvalidArgument, "--query needs a SQL source; select collections with --table");
  if (job.options.with_schema)
    return fail(Errc::kInvalidArgument, "--with-schema needs PostgreSQL or MySQL as both the source and the destination");
  return {};
}

JobEnd mongodb_source_end(const CopyJob& job) {
  JobEnd end{.plugin = "mongodb_source", .plugin_config = job.source.settings};
  boost::json::object& settings = end.plugin_config;
  settings["url"] = config_literal(job.source.shown);
  settings["database"] = config_literal(job.source.database);
  settings["envelope"] = "sluice";
  boost::json::array tables;
  for (const std::string& table : job.options.tables) tables.emplace_back(config_literal(table));
  if (!tables.empty()) settings["tables"] = std::move(tables);
  if (!job.options.follow) settings["snapshot_only"] = true;
  return end;
}

}  // namespace sluice::app
