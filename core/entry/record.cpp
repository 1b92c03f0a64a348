// SPDX-License-Identifier: Apache-2.0
#include "core/entry/record.hpp"

#include <fmt/format.h>
#include <sluice/utf8.hpp>

#include "core/entry/errc.hpp"
#include "core/entry/frame.hpp"
#include "core/entry/limits.hpp"

namespace sluice {
namespace {

// The usual name. This test is inlined, and saves most calls of check_header_name().
bool is_short_ascii_name(std::string_view name) {
  constexpr std::size_t kWordBytes = sizeof(std::uint64_t);
  if (name.size() < kWordBytes || name.size() > 3 * kWordBytes) return false;
  const auto word_at = [&](std::size_t at) { return load_le<std::uint64_t>(as_bytes(name).data() + at); };
  return ((word_at(0) | word_at((name.size() - kWordBytes) / 2) | word_at(name.size() - kWordBytes)) & 0x8080808080808080ULL) == 0;
}

Result<void> check_header_name(std::string_view name) {
  if (name.size() > UINT16_MAX)
    return fail(entry::Errc::kBadRecord, fmt::format("a header name has {} bytes; at most {} are allowed", name.size(), UINT16_MAX));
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
    if (!is_short_ascii_name(as_text(*name))) SLUICE_CHECK(check_header_name(as_text(*name)));
  }
  return HeadersView(encoded);
}

std::optional<Bytes> HeadersView::find(std::string_view name) const {
  for (const HeaderView header : *this) {
    if (header.name == name) return header.value;
  }
  return std::nullopt;
}

bool is_extended_header_name(std::string_view name) {
  return name.empty() || name.size() > entry::kHeaderNameBytesMax;
}

Result<void> Headers::add(std::string_view name, Bytes value) {
  return add_derived(name, value, {});
}

Result<void> Headers::add_derived(std::string_view name, Bytes value, HeadersView source) {
  if (is_extended_header_name(name) && !source.find(name)) {
    return fail(entry::Errc::kBadRecord,
                fmt::format("a header name has {} bytes; 1 to {} are allowed", name.size(), entry::kHeaderNameBytesMax));
  }
  return add(HeaderView{name, value});
}

Result<void> Headers::add(const HeaderView& header) {
  const std::string_view name = header.name;
  const Bytes value = header.is_null ? Bytes() : header.value;
  if (!is_short_ascii_name(name)) SLUICE_CHECK(check_header_name(name));
  if (count_ == entry::kHeadersMax)
    return fail(entry::Errc::kBadRecord, fmt::format("the record has more than {} headers", entry::kHeadersMax));
  if (value.size() > entry::kRecordBytesMax - name.size() - HeadersView::kPrefixBytes) {
    return fail(entry::Errc::kBadRecord,
                fmt::format("header {} has {} bytes; a record has at most {}", name, value.size(), entry::kRecordBytesMax));
  }
  const std::size_t begin = encoded_.size();
  encoded_.resize(begin + HeadersView::kPrefixBytes + name.size() + value.size());
  std::byte* const at = encoded_.data() + begin;
  store_le(at, narrow<std::uint16_t>(name.size()));
  store_le(at + 2, header.is_null ? HeadersView::kNullValue : narrow<std::uint32_t>(value.size()));
  entry::frame::put(entry::frame::put(at + HeadersView::kPrefixBytes, as_bytes(name)), value);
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
