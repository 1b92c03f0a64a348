// SPDX-License-Identifier: Apache-2.0
// The transform that adds the matching row of a CSV file to a record.
#include <fmt/format.h>

#include <sluice/csv_writer.hpp>
#include <sluice/line_decoder.hpp>
#include <sluice/size.hpp>

#include "runtime/transform/lookup/lookup_file.hpp"
#include "runtime/transform/parsers/scanner.hpp"
#include "runtime/transform/steps/field_derivation.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

LookupTable::Layout read_lookup_layout(Options& options) {
  using enum LookupTable::Duplicates;
  LookupTable::Layout layout{
      .key_column = options.text("key_column"), .columns = options.texts("columns"), .encoding = options.text("encoding")};
  if (options.find("columns") != nullptr && layout.columns.empty()) options.reject("columns", "\"columns\" must list at least one column");
  if (options.find("value_column") != nullptr) {
    if (!layout.columns.empty()) options.reject("value_column", R"(set either "columns" or "value_column")");
    if (options.text("target") == ".") options.reject("target", R"(a single value cannot be merged; name a field as the "target")");
    layout.columns = {options.text("value_column")};
  }
  if (layout.key_column.empty()) options.reject("key_column", "\"key_column\" must name a column of the file");
  if (const std::string_view delimiter = options.text("delimiter"); delimiter != "auto") {
    if (!is_csv_delimiter(delimiter))
      options.reject("delimiter", R"(the delimiter must be "auto", "\t" or one punctuation character other than a quote)");
    layout.delimiters = delimiter;
  }
  try {
    validate_encoding(layout.encoding);
  } catch (const TextError& error) {
    options.reject("encoding", error.what());
  }
  layout.duplicates = options.text("duplicates") == "first" ? kFirst : options.text("duplicates") == "last" ? kLast : kFail;
  return layout;
}

class LookupStep final : public Step {
 public:
  LookupStep(Options& options, const ChainOptions& chain)
      : fields_(options, options.text("target"), FieldDerivation::Null::kConvert),
        single_value_(options.find("value_column") != nullptr),
        requires_match_(options.text("no_match") == "fail") {
    LookupTable::Layout layout = read_lookup_layout(options);
    if (!options.ok()) return;
    file_.emplace(std::filesystem::path(chain.directory) / options.text("file"), std::move(layout),
                  parse_size(options.text("max_size")).value_or(Size()).bytes);
    if (!file_->table()) options.reject("file", file_->table().error().message());
  }

  // No event points into the table between two chunks.
  void prepare(std::span<Event* const> /*events*/) override { file_->refresh(std::chrono::steady_clock::now()); }

  Result<void> apply(Event& event, Arena& arena, Events& out) override {
    // Neither the record nor the old rows are a way around a broken file, so the connector retries.
    if (!file_->table()) return fail(Errc::kTimeout, file_->table().error().message());
    if (!fields_.target().skips(event)) SLUICE_CHECK(fields_.apply(event, arena, [&](Value& value) { return replace(value, arena); }));
    out.push_back(event);
    return {};
  }

 private:
  Result<void> replace(Value& value, Arena& arena) const {
    if (value.is_container()) return fail(Errc::kDecode, fmt::format("cannot look up {}", describe(value.kind())));
    const LookupTable& table = *file_->table();
    const std::string_view key = trim_blanks(value.text());
    const std::span<const std::string_view> cells = table.find(key);
    // An empty cell of a CSV source is as absent as null.
    if (cells.empty() && requires_match_ && !key.empty())
      return fail(Errc::kDecode, R"(no row of the lookup file has this key; add one, or set no_match = "null")");
    if (cells.empty() && !fields_.merges()) {
      value = Value();
    } else if (single_value_) {
      value = Value::string(cells.front());
    } else {
      value = Value::object();
      for (std::size_t i = 0; i < table.columns().size(); ++i)
        value.append(arena, table.columns()[i], cells.empty() ? Value() : Value::string(cells[i]));
    }
    return check_memory(arena);
  }

  FieldDerivation fields_;
  bool single_value_;
  bool requires_match_;
  std::optional<LookupFile> file_;
};

}  // namespace

StepTypes lookup_steps() {
  using enum config::Kind;
  return {
      {"lookup",
       {required_key("file"), required_key("field"), required_key("key_column"), required_key("target"), optional_key("columns", kArray),
        optional_key("value_column"), choice_key("no_match", {"fail", "null"}), choice_key("duplicates", {"fail", "first", "last"}),
        optional_key("delimiter", kString, R"("auto")"), optional_key("encoding", kString, R"("auto")"),
        ranged_key("max_size", kSize, R"("16MiB")", 1, 256 << 20)},
       [](Options& options, const ChainOptions& chain) -> StepPtr { return std::make_unique<LookupStep>(options, chain); }},
  };
}

}  // namespace sluice::transform
