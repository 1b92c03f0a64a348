// SPDX-License-Identifier: Apache-2.0
#include "core/entry/record.hpp"

#include <array>

#include <fmt/format.h>
#include <sluice/utf8.hpp>

#include "core/entry/errc.hpp"
#include "core/entry/limits.hpp"

namespace sluice {
namespace {

Result<void> check_header_name(std::string_view name) {
  if (name.empty() || name.size() > entry::kHeaderNameBytesMax) {
    return fail(entry::Errc::kBadRecord,
                fmt::format("a header name has {} bytes; 1 to {} are allowed", name.size(), entry::kHeaderNameBytesMax));
  }
  if (!is_utf8(name)) return fail(entry::Errc::kBadRecord, "a header name is not valid UTF-8");
  return {};
}

}  // namespace

Result<HeadersView> HeadersView::parse(Bytes encoded) {
  ByteReader reader(encoded);
  std::size_t count = 0;
  while (reader.remaining() > 0) {
    if (++count > entry::kHeadersMax)
      return fail(entry::Errc::kBadRecord, fmt::format("the record has more than {} headers", entry::kHeadersMax));
    const auto name_size = reader.get<std::uint16_t>();
    const auto value_size = reader.get<std::uint32_t>();
    if (!name_size || !value_size) return fail(entry::Errc::kBadRecord, "the record's headers are truncated");
    const auto name = reader.get_bytes(*name_size);
    if (!name || !reader.get_bytes(*value_size == kNullValue ? 0 : *value_size))
      return fail(entry::Errc::kBadRecord, "a header extends beyond the record's header section");
    SLUICE_CHECK(check_header_name(as_text(*name)));
  }
  return HeadersView(encoded);
}

std::optional<Bytes> HeadersView::find(std::string_view name) const {
  for (const HeaderView header : *this) {
    if (header.name == name) return header.value;
  }
  return std::nullopt;
}

Result<void> Headers::add(const HeaderView& header) {
  const std::string_view name = header.name;
  const Bytes value = header.is_null ? Bytes() : header.value;
  SLUICE_CHECK(check_header_name(name));
  if (count_ == entry::kHeadersMax)
    return fail(entry::Errc::kBadRecord, fmt::format("the record has more than {} headers", entry::kHeadersMax));
  if (value.size() > entry::kRecordBytesMax - name.size() - HeadersView::kPrefixBytes) {
    return fail(entry::Errc::kBadRecord,
                fmt::format("header {} has {} bytes; a record has at most {}", name, value.size(), entry::kRecordBytesMax));
  }
  std::array<std::byte, HeadersView::kPrefixBytes> prefix;
  store_le(prefix.data(), narrow<std::uint16_t>(name.size()));
  store_le(prefix.data() + 2, header.is_null ? HeadersView::kNullValue : narrow<std::uint32_t>(value.size()));
  encoded_.insert(encoded_.end(), prefix.begin(), prefix.end());
  encoded_.insert(encoded_.end(), as_bytes(name).begin(), as_bytes(name).end());
  encoded_.insert(encoded_.end(), value.begin(), value.end());
  ++count_;
  return {};
}

RecordView Record::view() const {
  RecordView out{id, std::nullopt, std::nullopt, origin_timestamp, headers.view(), format, schema_id};
  if (key) out.key = Bytes(*key);
  if (payload) out.payload = Bytes(*payload);
  return out;
}

Record Record::copy_of(const RecordView& view) {
  Record out;
  out.id = view.id;
  if (view.key) out.key.emplace(view.key->begin(), view.key->end());
  if (view.payload) out.payload.emplace(view.payload->begin(), view.payload->end());
  out.origin_timestamp = view.origin_timestamp;
  out.headers = Headers::copy_of(view.headers);
  out.format = view.format;
  out.schema_id = view.schema_id;
  return out;
}

Headers Headers::copy_of(HeadersView view) {
  Headers out;
  out.encoded_.assign(view.encoded().begin(), view.encoded().end());
  out.count_ = view.count();
  return out;
}

}  // namespace sluice
