// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/arguments.hpp>
#include "connectors/lib/postgres/compared_table.hpp"
#include "postgres_sink.hpp"

namespace sluice::postgres {

std::string PostgresSink::act_detached(const Config& config, Context& context, const ActionRequest& request) {
  if (config.mode != Mode::kCdc) compare::reject_request("the sink is not a mirror; it needs `mode = \"cdc\"`");
  Connection sql(config, context);
  const auto open = [&](const std::string& schema, const std::string& name) {
    return std::make_unique<ComparedTable>(sql, ComparedTable::Options{.schema = config.schema.empty() ? schema : config.schema,
                                                                       .name = config.table.empty() ? name : config.table,
                                                                       .is_target = true});
  };
  return compare::act_on_target(context, request, open, /*shared=*/!config.apply_truncates);
}

}  // namespace sluice::postgres
