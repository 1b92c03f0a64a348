// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/arguments.hpp>
#include "connectors/lib/postgres/compared_table.hpp"
#include "connectors/lib/postgres/cutover.hpp"
#include "postgres_sink.hpp"

namespace sluice::postgres {

std::string PostgresSink::act_detached(const Config& config, Context& context, const ActionRequest& request) {
  if (config.mode != Mode::kCdc) compare::reject_request("the sink is not a mirror; it needs `mode = \"cdc\"`");
  Connection sql(config, context);
  const auto target_of = [&](const std::string& schema, const std::string& name) {
    return cutover::TableName{config.schema.empty() ? schema : config.schema, config.table.empty() ? name : config.table};
  };
  if (request.name == cutover::kCutOver.name) return cut_over(sql, context, request, {config.offsets_table, target_of});
  const auto open = [&](const std::string& schema, const std::string& name) {
    return std::make_unique<ComparedTable>(sql, ComparedTable::Options{.schema = config.schema.empty() ? schema : config.schema,
                                                                       .name = config.table.empty() ? name : config.table,
                                                                       .is_target = true,
                                                                       .replaces_nul = config.replace_nul});
  };
  return compare::act_on_target(context, request, open, /*shared=*/!config.apply_truncates);
}

}  // namespace sluice::postgres
