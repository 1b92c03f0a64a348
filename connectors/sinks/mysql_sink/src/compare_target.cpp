// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/arguments.hpp>
#include "change_writer.hpp"
#include "connectors/lib/mysql/compared_table.hpp"
#include "connectors/lib/mysql/cutover.hpp"
#include "mysql_sink.hpp"

namespace sluice::mysql_sink {

std::string MysqlSink::act_detached(const Config& config, Context& context, const ActionRequest& request) {
  if (config.mode != Mode::kCdc) compare::reject_request("the sink is not a mirror; it needs `mode = \"cdc\"`");
  Connection sql(config, context);
  ChangeWriter names(sql, config, context);
  const auto target_of = [&](const std::string& schema, const std::string& name) {
    return cutover::TableName{"", names.target_name(schema, config.table.empty() ? name : config.table)};
  };
  if (request.name == cutover::kCutOver.name) return mysql::cut_over(sql, context, request, {config.offsets_table, target_of});
  const auto open = [&](const std::string& schema, const std::string& name) {
    return std::make_unique<mysql::ComparedTable>(sql, names.target_name(schema, config.table.empty() ? name : config.table));
  };
  return compare::act_on_target(context, request, open, /*shared=*/!config.apply_truncates);
}

}  // namespace sluice::mysql_sink
