// SPDX-License-Identifier: Apache-2.0
// Everything that a source for a paged JSON API needs.
#pragma once

#include <sluice/http/api.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/paging/settings.hpp>
#include <sluice/paging/source.hpp>

namespace sluice {

// Use it as a source's Config, or derive from it and call bind_api and bind_paging in bind.
struct PagedApiSettings : HttpApiSettings, PagingSettings {
  static void bind(Binding<PagedApiSettings>& b) {  // NOLINT(bugprone-derived-method-shadowing-base-method)
    bind_api(b);
    bind_paging(b);
  }
};

// An item whose payload is `value`, with the exact digits of its numbers.
[[nodiscard]] inline Item json_item(JsonValue value, std::optional<Cursor> cursor = {}) {
  Item item{.cursor = std::move(cursor), .format = Format::kJson};
  value.append_json(item.payload);
  return item;
}

}  // namespace sluice
