// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/storage.hpp>

#include <sluice/utf8.hpp>

#include "../pure/fnv1a.hpp"

namespace sluice::values {

Storage Storage::of(const Type& type) {
  Storage storage{.kind = type.kind,
                  .precision = type.precision,
                  .scale = type.scale,
                  .count_digits = type.accepts_count ? type.scale : -1,
                  .names = type.kind == TypeKind::kStruct ? type.names : std::vector<std::string>()};
  for (const Type& child : type.children) storage.children.push_back(of(child));
  return storage;
}

std::string original_column(std::string_view column) {
  constexpr std::size_t kNameBytesMax = 63;
  std::string name = std::string(kOriginalPrefix).append(column);
  if (name.size() <= kNameBytesMax) return name;
  const std::string hash = '_' + std::to_string(detail::Fnv1a().add(column).value());
  name.resize(kNameBytesMax - hash.size());
  while (!is_utf8(name)) name.pop_back();
  return name + hash;
}

}  // namespace sluice::values
