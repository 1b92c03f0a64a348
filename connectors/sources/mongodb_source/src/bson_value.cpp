// SPDX-License-Identifier: Apache-2.0
#include "bson_value.hpp"

namespace sluice::mongodb_source {

BsonValue::BsonValue(std::string_view document) {
  value_.value_type = BSON_TYPE_DOCUMENT;
  value_.value.v_doc.data = reinterpret_cast<std::uint8_t*>(const_cast<char*>(document.data()));
  value_.value.v_doc.data_len = static_cast<std::uint32_t>(document.size());
}

BsonValue::BsonValue(const Bson& document)
    : BsonValue(std::string_view(reinterpret_cast<const char*>(bson_get_data(document.get())), document.get()->len)) {}

std::string_view BsonValue::text() const {
  return value_.value_type == BSON_TYPE_UTF8 ? std::string_view(value_.value.v_utf8.str, value_.value.v_utf8.len) : "";
}

std::int64_t BsonValue::number() const {
  const auto& value = value_.value;
  switch (value_.value_type) {
    case BSON_TYPE_INT32:
      return value.v_int32;
    case BSON_TYPE_INT64:
      return value.v_int64;
    case BSON_TYPE_DATE_TIME:
      return value.v_datetime;
    case BSON_TYPE_TIMESTAMP:
      return static_cast<std::int64_t>((std::uint64_t{value.v_timestamp.timestamp} << 32U) | value.v_timestamp.increment);
    default:
      return 0;
  }
}

std::string_view BsonValue::bytes() const {
  if (!is_document() && value_.value_type != BSON_TYPE_ARRAY) return "";
  return {reinterpret_cast<const char*>(value_.value.v_doc.data), value_.value.v_doc.data_len};
}

bool BsonValue::enter(bson_iter_t& at) const {
  bson_t document;
  return !bytes().empty() && bson_init_static(&document, value_.value.v_doc.data, bytes().size()) && bson_iter_init(&at, &document);
}

std::vector<BsonValue> BsonValue::members() const {
  std::vector<BsonValue> found;
  for_each_member([&](const BsonValue& member) { found.push_back(member); });
  return found;
}

BsonValue BsonValue::operator[](const char* name) const {
  bson_iter_t at;
  return enter(at) && bson_iter_find(&at, name) ? BsonValue(at) : BsonValue();
}

Bson BsonValue::wrapped(const char* name) const {
  Bson document;
  bson_append_value(document.get(), name, -1, &value_);
  return document;
}

}  // namespace sluice::mongodb_source
