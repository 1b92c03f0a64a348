// SPDX-License-Identifier: Apache-2.0
// Carries a schema by passing each table's description from the source's action `schema` to the sink's action `cutover`.
#include <span>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/modules/mirror/move/schema_carrier.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

constexpr std::size_t kDescriptionBatchBytesMax = 900'000;  // a request may have 1 MiB

class TranslatedSchema final : public SchemaCarrier {
 public:
  TranslatedSchema(const MoveEnds& ends, std::vector<MirroredTable> tables, Translation translation)
      : ends_(ends), tables_(std::move(tables)), translation_(std::move(translation)) {}

  // A foreign key needs the types and indexes of both tables, so all foreign keys come last.
  Result<void> run(const MoveStep& step, MoveReport& report) override {
    using enum MoveStep::Stage;
    if (step.stage == kCompare) return {};
    if (schemas_.empty()) SLUICE_CHECK(describe(/*surveys=*/step.stage == kTables));
    if (step.stage == kTables) return call("create", step, report);
    if (step.stage == kValidate) return call("validate", step, report);
    if (step.rehearses) SLUICE_CHECK(call("check", step, report));
    SLUICE_CHECK(call("table", step, report));
    if (step.analyzes && step.applies) SLUICE_CHECK(call("analyze", step, report));
    return step.stage == kSwitch ? call("foreign_keys", step, report) : Result<void>();
  }

 private:
  Result<void> describe(bool surveys) {
    SLUICE_TRY(schemas_, describe_tables(ends_, tables_, surveys));
    for (TableSchema& schema : schemas_) schema.decided = translation_.is_decided;
    if (translation_.defers_foreign_keys) defer_foreign_keys(schemas_);
    return apply_type_rules(translation_.rules, schemas_);
  }

  Result<void> call(std::string_view stage, const MoveStep& step, MoveReport& report) {
    std::vector<TableSchema*> batch;
    std::size_t bytes = 0;
    for (TableSchema& schema : schemas_) {
      if ((stage == "foreign_keys" || stage == "validate") && array_field(schema.description, "foreign_keys").empty()) continue;
      const std::size_t size = json::serialize(schema.arguments()).size();
      if (bytes + size > kDescriptionBatchBytesMax) {
        SLUICE_CHECK(call_batch(stage, step, std::exchange(batch, {}), report));
        bytes = 0;
      }
      batch.push_back(&schema);
      bytes += size;
    }
    return call_batch(stage, step, batch, report);
  }

  Result<void> call_batch(std::string_view stage, const MoveStep& step, const std::vector<TableSchema*>& batch, MoveReport& report) const {
    if (batch.empty()) return {};
    json::array tables;
    for (const TableSchema* schema : batch) tables.push_back(schema->arguments());
    const bool is_live = step.stage == MoveStep::Stage::kIndexes;
    json::object arguments{{"stage", stage}, {"apply", step.applies}, {"live", is_live}, {"defer_validation", step.defers_validation}};
    arguments["jobs"] = translation_.jobs;
    arguments["tables"] = std::move(tables);
    SLUICE_TRY(const json::value response, ends_.act(mirror::Side::kTarget, "cutover", arguments));
    const json::array& results = array_field(response, "tables");
    if (results.size() != batch.size())
      return fail(http::Errc::kProtocol, "the response to action cutover is incomplete; upgrade the sink");
    for (std::size_t i = 0; i < batch.size(); ++i) {
      report.add(results[i], batch[i]->table.label());
      if (stage == "table" && !is_live) batch[i]->decide(value_field(results[i], "conversions"));
    }
    return {};
  }

  const MoveEnds& ends_;
  const std::vector<MirroredTable> tables_;
  const Translation translation_;
  std::vector<TableSchema> schemas_;
};

}  // namespace

std::unique_ptr<SchemaCarrier> make_translated_schema(const MoveEnds& ends, std::vector<MirroredTable> tables, Translation translation) {
  return std::make_unique<TranslatedSchema>(ends, std::move(tables), std::move(translation));
}

}  // namespace sluice::app
