// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/type_details.hpp>

#include <algorithm>

namespace sluice::cdc {

std::string TypeDetails::encode() const {
  if (is_unsigned) return R"({"unsigned":true})";
  if (money_scale != TypeDetails().money_scale) return R"({"scale":)" + std::to_string(money_scale) + '}';
  std::string out = R"({"labels":[)";
  for (const std::string& label : labels) append_json_string(label, out += &label == labels.data() ? "" : ",");
  out += ']';
  if (!extension.empty()) append_json_string(extension, out += R"(,"extension":)");
  if (!collation.empty()) append_json_string(collation, out += R"(,"collation":)");
  if (is_loose) out += R"(,"loose":true)";
  if (name.empty()) return out + '}';
  append_json_string(schema, out += R"(,"schema":)");
  append_json_string(name, out += R"(,"name":)");
  return out + '}';
}

TypeDetails TypeDetails::decode(JsonValue object) {
  constexpr std::int64_t kMoneyScaleMax = 10;
  TypeDetails details{.schema = std::string(object["schema"].text()), .name = std::string(object["name"].text())};
  for (const JsonValue label : object["labels"]) details.labels.emplace_back(label.text());
  details.is_unsigned = object["unsigned"].as_bool().value_or(false);
  details.extension = object["extension"].text();
  details.collation = object["collation"].text();
  details.is_loose = object["loose"].as_bool().value_or(false);
  if (const auto scale = object["scale"].as_int64())
    details.money_scale = static_cast<int>(std::clamp<std::int64_t>(*scale, 0, kMoneyScaleMax));
  return details;
}

std::vector<TypeDetails> describe_details(std::string_view source_columns) {
  std::vector<TypeDetails> columns;
  JsonDocument document;
  for (const JsonValue entry : source_columns.empty() ? JsonValue() : document.parse(source_columns)) {
    TypeDetails& details = columns.emplace_back();
    for (const JsonValue item : entry) {
      if (item.kind() == JsonKind::kObject) details = TypeDetails::decode(item);
    }
  }
  return columns;
}

void keep_labels(const std::vector<std::string>& earlier, std::vector<std::string>& labels) {
  if (earlier == labels) return;
  auto next = labels.begin();
  for (const std::string& label : earlier) {
    const auto found = std::ranges::find(labels, label);
    next = (found != labels.end() ? found : labels.insert(next, label)) + 1;
  }
}

}  // namespace sluice::cdc
