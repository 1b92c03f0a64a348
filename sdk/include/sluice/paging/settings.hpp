// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>

#include <sluice/binding.hpp>
#include <sluice/paging/source.hpp>

namespace sluice {

// The settings of every PagedSource. Derive the Config from it, call bind_paging in bind, and pass paging() to PagedSource.
struct PagingSettings {
  std::uint32_t page_size = PagingOptions{}.page_size;
  Duration poll_interval = PagingOptions{}.poll_interval;

  template <typename Config>
  static void bind_paging(Binding<Config>& b, const PagingOptions& defaults = {}, std::uint32_t page_size_max = 10'000) {
    b.template optional<std::uint32_t>("page_size", &Config::page_size, defaults.page_size, {2, page_size_max},
                                       "Maximum items per request. Pages shrink while their responses are too large.");
    b.template optional<Duration>("poll_interval", &Config::poll_interval, defaults.poll_interval, {Duration{10}, std::chrono::hours(24)},
                                  "Wait after a request that found nothing new.");
  }

  // `options` with the values of the two settings.
  [[nodiscard]] PagingOptions paging(PagingOptions options = {}) const {
    options.page_size = page_size;
    options.poll_interval = poll_interval;
    return options;
  }
};

}  // namespace sluice
