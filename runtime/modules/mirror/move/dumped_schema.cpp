// SPDX-License-Identifier: Apache-2.0
// Carries a schema between PostgreSQL databases. The connectors run pg_dump and compare its output; this file only orders their calls.
#include <algorithm>
#include <optional>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/modules/mirror/move/schema_carrier.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

class DumpedSchema final : public SchemaCarrier {
 public:
  DumpedSchema(const MoveEnds& ends, int jobs, bool is_new) : ends_(ends), jobs_(jobs), is_new_(is_new) {}

  Result<void> run(const MoveStep& step, MoveReport& report) override {
    using enum MoveStep::Stage;
    if (step.stage == kCompare) return compare(report);
    if (step.stage == kValidate) return call_sink({{"stage", "validate"}, {"apply", step.applies}, {"jobs", jobs_}}, report);
    const char* const stage = step.stage == kTables ? "tables" : step.stage == kIndexes ? "indexes" : "switch";
    json::object arguments{{"stage", stage},
                           {"apply", step.applies},
                           {"jobs", jobs_},
                           {"is_new", is_new_ && step.stage == kSwitch},
                           {"rehearse", step.rehearses},
                           {"analyze", step.analyzes},
                           {"defer_validation", step.defers_validation},
                           {"refresh_again", step.begins_cutover}};
    json::array sequences;
    SLUICE_CHECK(for_each_page(arguments, [&](const json::value& page) {
      report.add(page, "");
      if (!array_field(page, "database_notes").empty()) arguments["has_left_out"] = true;
      sequences.insert(sequences.end(), array_field(page, "sequences").begin(), array_field(page, "sequences").end());
      return step.stage != kTables || report.problems().empty();
    }));
    if (step.stage != kSwitch || !step.applies) return {};
    json::object large_objects{{"stage", "large_objects"}, {"apply", true}, {"repeats", step.repeats}};
    SLUICE_CHECK(for_each_page(large_objects, [](const json::value&) { return true; }));
    return call_sink({{"stage", "sequences"}, {"apply", true}, {"except", sequences}}, report);
  }

 private:
  // `use` returns whether to go on.
  Result<void> for_each_page(json::object& arguments, const std::function<bool(const json::value&)>& use) const {
    while (true) {
      SLUICE_TRY(const json::value page, ends_.relay(arguments));
      if (!use(page) || value_field(page, "next").is_null()) return {};
      arguments["next"] = value_field(page, "next");
    }
  }

  Result<void> call_sink(const json::object& arguments, MoveReport& report) const {
    SLUICE_TRY(const json::value response, ends_.act(mirror::Side::kTarget, "move", arguments));
    report.add(response, "");
    return {};
  }

  Result<void> compare(MoveReport& report) const {
    std::optional<std::set<std::string>> extra;
    json::object arguments{{"stage", "compare"}};
    SLUICE_CHECK(for_each_page(arguments, [&](const json::value& page) {
      for (const json::value& note : array_field(page, "database_notes")) {
        const std::string object = raw_field(note, "object");
        if (!report.explains(object)) report.add_note(raw_field(note, "reason"), object);
      }
      std::set<std::string> unmatched;
      for (const json::value& key : array_field(page, "unmatched")) {
        if (!extra || extra->contains(std::string(key.as_string()))) unmatched.emplace(key.as_string());
      }
      extra = std::move(unmatched);
      return true;
    }));
    for (const std::string& key : extra.value_or(std::set<std::string>())) report.add_note("Only the target has it", key);
    return {};
  }

  const MoveEnds& ends_;
  const int jobs_;
  const bool is_new_;
};

}  // namespace

std::unique_ptr<SchemaCarrier> make_dumped_schema(const MoveEnds& ends, int jobs, bool is_new) {
  return std::make_unique<DumpedSchema>(ends, jobs, is_new);
}

}  // namespace sluice::app
