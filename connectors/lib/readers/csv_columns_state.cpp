// SPDX-License-Identifier: Apache-2.0
// The stored forms of CsvColumns, and its layouts. The readers' README describes the bits.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include <sluice/change/fingerprint.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/readers/csv_columns.hpp"

namespace sluice::readers {
namespace {

using Findings = ColumnSurvey::Findings;

constexpr std::size_t kStoredCsvColumnsMax = 16'384;
constexpr std::size_t kStoredLayoutBytesMax = 128 << 10;
constexpr std::uint64_t kCsvDeliveredBit = 1U << 16U;
constexpr std::uint64_t kCsvNameMask = ~((kCsvDeliveredBit << 1U) - 1);
constexpr int kStoredFormBits = ColumnSurvey::kDecisive;
static_assert(kStoredFormBits == 28);

struct StoredCsvKind {
  TypeKind kind;
  ColumnSurvey::Form form;
};
// Source states hold the index. The first entry has no form.
constexpr std::array<StoredCsvKind, 8> kStoredCsvKinds{{{TypeKind::kUnknown, ColumnSurvey::kEmpty},
                                                        {TypeKind::kString, ColumnSurvey::kText},
                                                        {TypeKind::kInt64, ColumnSurvey::kNumber},
                                                        {TypeKind::kDecimal, ColumnSurvey::kNumber},
                                                        {TypeKind::kBool, ColumnSurvey::kBoolean},
                                                        {TypeKind::kDate, ColumnSurvey::kDate},
                                                        {TypeKind::kTimestamp, ColumnSurvey::kTimestamp},
                                                        {TypeKind::kTimestampTz, ColumnSurvey::kZoned}}};

// Fields of a number, from its lowest bit. A field that is too large is stored as its maximum.
struct BitFields {
  std::uint64_t bits = 0;
  int used = 0;

  template <typename Field>
  void put(Field field, int width) {
    bits |= std::min<std::uint64_t>(static_cast<std::uint64_t>(field), (1U << width) - 1) << std::exchange(used, used + width);
  }
  template <typename Field = unsigned>
  Field take(int width) {
    return static_cast<Field>(bits >> std::exchange(used, used + width) & ((1U << width) - 1));
  }
};

std::uint64_t pack_csv_type(const CsvColumns::Column& column) {
  const auto* const found = std::ranges::find(kStoredCsvKinds, column.type.kind, &StoredCsvKind::kind);
  if (found == kStoredCsvKinds.end() || found->kind == TypeKind::kString) return 1;
  BitFields out;
  out.put(found - kStoredCsvKinds.begin(), 3);
  out.put(column.planned.has_null, 1);
  out.put(column.survey.has(ColumnSurvey::kEmpty), 1);
  out.put(column.planned.digits[0].scale, 5);
  out.put(column.planned.digits[0].whole, 6);
  return out.bits;
}

Findings unpack_csv_type(BitFields in) {
  const StoredCsvKind stored = kStoredCsvKinds[in.take(3)];
  Findings findings{.forms = stored.kind == TypeKind::kUnknown ? 0 : 1U << stored.form, .has_null = in.take<bool>(1)};
  findings.forms |= in.take(1) << ColumnSurvey::kEmpty;
  ColumnSurvey::Digits& digits = findings.digits[0];
  digits.scale = in.take<int>(5);
  digits.whole = in.take<int>(6);
  digits.is_int64 = stored.kind != TypeKind::kDecimal;
  if (digits.scale > 0) findings.forms |= 1U << ColumnSurvey::kPoint;
  return findings;
}

std::uint64_t pack_csv_findings(const Findings& findings, const CsvColumns::Choices& choices) {
  BitFields out;
  out.put(findings.forms % (1U << kStoredFormBits), kStoredFormBits);
  out.put(findings.has_null, 1);
  out.put(findings.orders, 3);
  for (const ColumnSurvey::Digits& digits : findings.digits) {
    out.put(digits.whole, 6);
    out.put(digits.scale, 5);
    out.put(digits.is_int64, 1);
  }
  out.put(choices.kind, 3);
  out.put(choices.separator, 2);
  out.put(choices.order, 2);
  out.put(findings.forms >> ColumnSurvey::kMissing & 1U, 1);
  return out.bits;
}

Findings unpack_csv_findings(std::string_view text, CsvColumns::Choices& choices) {
  BitFields in;
  if (std::from_chars(text.data(), text.data() + text.size(), in.bits).ec != std::errc())
    throw std::invalid_argument("a column is invalid");
  Findings findings{.forms = in.take(kStoredFormBits), .has_null = in.take<bool>(1), .orders = in.take(3)};
  for (ColumnSurvey::Digits& digits : findings.digits) digits = {in.take<int>(6), in.take<int>(5), in.take<bool>(1)};
  choices = {in.take<CsvColumns::Choices::Kind>(3), in.take<DecimalSeparator>(2), in.take<DateOrder>(2)};
  findings.forms |= in.take(1) << ColumnSurvey::kMissing;
  return findings;
}

// A changed setting overrides what the delivered cells have shown.
void forget_overridden(const CsvOptions& options, CsvColumns::Choices& choices, Findings& findings) {
  using enum ColumnSurvey::Form;
  const auto is_overridden = [](auto chosen, auto set) { return chosen != decltype(set){} && set != decltype(set){} && chosen != set; };
  if (is_overridden(choices.separator, options.decimal_separator)) findings.forms &= ~(1U << kPoint | 1U << kComma);
  if (is_overridden(choices.order, options.date_order)) findings.orders = kAnyOrder;
}

// The stored layouts are valid only for these settings.
std::string layout_settings(const CsvOptions& options) {
  const std::string settings = fmt::format("{:?} {} {::?}", options.delimiter, options.header_line, options.columns);
  return fmt::to_string(cdc::Fingerprint().add(settings).value());
}

std::shared_ptr<const CsvColumns::Layout> make_stored_layout(FileLayout file) {
  std::string json = file.to_json();
  const auto id = static_cast<std::uint32_t>(cdc::Fingerprint().add(json).value());
  return std::make_shared<const CsvColumns::Layout>(CsvColumns::Layout{std::max(id, 1U), std::move(file), std::move(json)});
}

}  // namespace

std::uint64_t csv_column_key(const std::string& name) {
  return cdc::Fingerprint().add(folded_name(name)).value() & kCsvNameMask;
}

CsvColumns::CsvColumns(CsvOptions options, std::span<const std::uint64_t> stored, std::string_view stored_plan, bool detects_tables)
    : options_(std::move(options)), detects_tables_(detects_tables && options_.survey) {
  try {
    JsonDocument document;
    restore_plan(stored, options_.survey && !stored_plan.empty() ? document.parse(stored_plan) : JsonValue());
  } catch (const std::exception& error) {
    throw std::runtime_error(fmt::format("the stored plan of the CSV files is invalid: {}", error.what()));
  }
}

void CsvColumns::restore_plan(std::span<const std::uint64_t> stored, JsonValue plan) {
  std::vector<std::string_view> surveyed;
  for (const JsonValue column : plan["columns"]) surveyed.push_back(column.text());
  for (std::size_t i = 0; i < stored.size(); ++i) {
    Column column{.survey = ColumnSurvey(), .is_delivered = (stored[i] & kCsvDeliveredBit) != 0};
    Findings findings = i < surveyed.size() ? unpack_csv_findings(surveyed[i], column.choices) : unpack_csv_type({.bits = stored[i]});
    forget_overridden(options_, column.choices, findings);
    restore(column, findings);
    columns_.insert_or_assign(stored[i] & kCsvNameMask, std::move(column));
  }
  restore_layouts(plan);
  const Conventions all = conventions();
  for (auto& [key, column] : columns_) column.type = conclude(column, all).type;
}

void CsvColumns::restore_layouts(JsonValue plan) {
  delimiters_.has_semicolons = plan["semicolons"].as_bool() == true;
  delimiters_.has_only_commas = plan["only_commas"].as_bool() != false;
  for (const JsonValue entry : plan["layouts"]) {
    FileLayout file = read_file_layout(entry);
    for (const std::string& name : file.csv.names) {
      if (const auto known = columns_.find(csv_column_key(name)); known != columns_.end()) known->second.name = name;
    }
    if (plan["settings"].text() == layout_settings(options_)) keep(make_stored_layout(std::move(file)));
  }
}

std::vector<std::uint64_t> CsvColumns::stored() const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [key, column] : columns_) {
    if (numbers.size() == kStoredCsvColumnsMax) break;
    numbers.push_back(key | (column.is_delivered ? kCsvDeliveredBit : 0) | pack_csv_type(column));
  }
  return numbers;
}

const std::string& CsvColumns::stored_plan() const {
  if (!stored_plan_.empty() || !options_.survey || (layouts_.empty() && columns_.empty())) return stored_plan_;
  std::vector<std::string> columns;
  for (const auto& [key, column] : columns_) {
    if (columns.size() == kStoredCsvColumnsMax) break;
    columns.push_back(fmt::to_string(pack_csv_findings(column.planned, column.choices)));
  }
  std::string plan;
  JsonWriter json(plan);
  json.begin_object().key("settings").string(layout_settings(options_));
  json.key("semicolons").boolean(delimiters_.has_semicolons).key("only_commas").boolean(delimiters_.has_only_commas);
  json.key("columns").strings(columns).key("layouts").begin_array();
  for (const auto& layout : layouts_) json.raw(layout->json);
  json.end_array().end_object();
  return stored_plan_ = std::move(plan);
}

std::shared_ptr<const CsvColumns::Layout> CsvColumns::add_layout(const SurveyedFile& file, const std::string& name) {
  FileLayout named = file.layout;
  named.has_bad_rows = false;
  for (std::string& each : named.csv.names) {
    if (!options_.columns.empty() || !options_.infer_types) break;
    std::string& first = column(each).name;
    if (first.empty()) first = each;
    each = first;
  }
  std::shared_ptr<const Layout> added = make_stored_layout(std::move(named));
  if (const std::shared_ptr<const Layout> known = layout(added->id); known && known->json == added->json) added = known;
  add_notes(file.notes, name);
  keep(added);
  return added;
}

void CsvColumns::keep(std::shared_ptr<const Layout> layout) {
  stored_plan_.clear();
  if (const auto same = std::ranges::find(layouts_, layout->id, &Layout::id); same != layouts_.end()) {
    layout_bytes_ -= (*same)->json.size();
    layouts_.erase(same);
  }
  layout_bytes_ += layout->json.size();
  layouts_.push_back(std::move(layout));
  for (; layout_bytes_ > kStoredLayoutBytesMax; layouts_.pop_front()) layout_bytes_ -= layouts_.front()->json.size();
}

std::shared_ptr<const CsvColumns::Layout> CsvColumns::layout(std::uint32_t id) const {
  const auto found = std::ranges::find(layouts_, id, &Layout::id);
  return found == layouts_.end() ? nullptr : *found;
}

std::vector<std::string> CsvColumns::expected_names() const {
  const auto found = std::find_if(layouts_.rbegin(), layouts_.rend(), [](const auto& layout) { return !layout->file.csv.header.empty(); });
  return found == layouts_.rend() ? std::vector<std::string>() : (*found)->file.csv.names;
}

}  // namespace sluice::readers
