// SPDX-License-Identifier: Apache-2.0
// Converts between JSON and the structs that BOOST_DESCRIBE_STRUCT describes. Unlike Boost's conversion, it accepts the JSON of an older
// or newer release: a member that is absent or has another type keeps its default. A struct's member `raw` gets the whole object.
#pragma once

#include <optional>
#include <string>
#include <type_traits>

#include <boost/describe/class.hpp>
#include <boost/describe/members.hpp>
#include <boost/json.hpp>
#include <boost/mp11/algorithm.hpp>

namespace sluice::app {

template <typename T>
using DescribedMembers = boost::describe::describe_members<T, boost::describe::mod_public>;

template <typename T>
void read_json(const boost::json::value& from, T& out) {
  if (from.is_null()) return;
  if constexpr (std::is_same_v<T, boost::json::value>) {
    out = from;
  } else if constexpr (std::is_same_v<T, boost::json::object>) {
    if (from.is_object()) out = from.get_object();
  } else if constexpr (std::is_same_v<T, std::string>) {
    if (from.is_string()) out = std::string_view(from.get_string());
  } else if constexpr (std::is_same_v<T, bool>) {
    out = from == true;
  } else if constexpr (std::is_integral_v<T>) {
    boost::system::error_code invalid;
    if (const T number = from.to_number<T>(invalid); !invalid) out = number;
  } else if constexpr (requires { out.has_value(); }) {
    read_json(from, out.emplace());
  } else if constexpr (requires { out.emplace_back(); }) {
    if (!from.is_array()) return;
    for (const boost::json::value& item : from.get_array()) read_json(item, out.emplace_back());
  } else if (const boost::json::object* const object = from.if_object()) {
    if constexpr (requires { out.raw; }) out.raw = *object;
    boost::mp11::mp_for_each<DescribedMembers<T>>([&](auto member) {
      if (const boost::json::value* const value = object->if_contains(member.name)) read_json(*value, out.*member.pointer);
    });
  }
}

template <typename T>
[[nodiscard]] T parsed_as(const boost::json::value& from) {
  T out{};
  read_json(from, out);
  return out;
}

// Leaves out the members that are null, an empty optional or a plain `false`.
template <typename T>
[[nodiscard]] boost::json::value as_json(const T& from) {
  if constexpr (requires { from.has_value(); }) {
    return from ? as_json(*from) : boost::json::value();
  } else if constexpr (boost::describe::has_describe_members<T>::value) {
    boost::json::object object;
    if constexpr (requires { from.raw; }) object = from.raw;
    boost::mp11::mp_for_each<DescribedMembers<T>>([&](auto member) {
      const auto& own = from.*member.pointer;
      boost::json::value value = as_json(own);
      const bool is_unset = value.is_null() || (std::is_same_v<decltype(own), const bool&> && value == false);
      if (!is_unset) object[member.name] = std::move(value);
    });
    return object;
  } else if constexpr (std::is_constructible_v<boost::json::value, const T&>) {
    return boost::json::value(from);
  } else {
    boost::json::array items;
    for (const auto& item : from) items.push_back(as_json(item));
    return items;
  }
}

}  // namespace sluice::app
