// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/stored_names.hpp"

#include <cstdint>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

namespace sluice::sql {

std::string checksummed_name(std::string_view name) {
  constexpr std::size_t kKeptBytes = 54;
  std::string kept;
  for (std::size_t at = 0; at < name.size();) {
    const auto lead = static_cast<unsigned char>(name[at]);
    const std::size_t size = lead < 0xC0U ? 1 : lead < 0xE0U ? 2 : lead < 0xF0U ? 3 : 4;
    if (kept.size() + size > kKeptBytes) break;
    // MySQL's names have no characters beyond U+FFFF.
    kept += size == 4 ? "_" : name.substr(at, size);
    at += size;
  }
  return fmt::format("{}_{:08x}", kept, static_cast<std::uint32_t>(cdc::Fingerprint().add(name).value()));
}

void StoredNames::rename(mirror::RowChange& change, Rule rule) {
  names_.clear();
  const auto replace = [&](std::string_view& name) {
    if (!rule.is_possible(name)) name = names_.emplace_back(rule.replacement(name));
  };
  replace(change.table);
  for (mirror::Field& field : change.values) replace(field.name);
}

bool ReservedColumns::rename(mirror::RowChange& change, const Test& is_reserved) {
  bool may_have_reserved = change.values.empty();
  for (auto* const fields : {&change.values, &change.match}) {
    for (mirror::Field& field : *fields) {
      if (!is_reserved(field.name)) continue;
      field.name = *names_.insert(unreserved_name(field.name)).first;
      may_have_reserved = true;
    }
  }
  return may_have_reserved;
}

}  // namespace sluice::sql
