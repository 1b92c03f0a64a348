// SPDX-License-Identifier: Apache-2.0
// The built-in grok patterns. They have the names that users of other grok dialects know, and are written for RE2, which has no lookaround.
#include "runtime/transform/parsers/grok.hpp"

namespace sluice::transform {

const GrokDefinitions& builtin_grok_patterns() {
  static const GrokDefinitions kPatterns{
      // Text
      {"WORD", R"(\b\w+\b)"},
      {"NOTSPACE", R"(\S+)"},
      {"SPACE", R"(\s*)"},
      {"DATA", ".*?"},
      {"GREEDYDATA", ".*"},
      {"QUOTEDSTRING", R"re("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')re"},
      {"QS", "%{QUOTEDSTRING}"},
      {"USERNAME", R"([\w.-]+)"},
      {"USER", "%{USERNAME}"},
      {"EMAILADDRESS", R"([\w.%+'=-]+@%{HOSTNAME})"},
      {"UUID", "[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}"},
      {"LOGLEVEL",
       R"(\b(?i:trace|debug|info(?:rmation)?|notice|warn(?:ing)?|err(?:or)?|severe|crit(?:ical)?|alert|fatal|emerg(?:ency)?)\b)"},
      {"JAVACLASS", R"([A-Za-z_$][\w$]*(?:\.[A-Za-z_$][\w$]*)*)"},
      // Numbers
      {"INT", R"([-+]?\d+)"},
      {"POSINT", R"(\b[1-9]\d*\b)"},
      {"NONNEGINT", R"(\b\d+\b)"},
      {"NUMBER", R"([-+]?(?:\d*\.)?\d+(?:[eE][-+]?\d+)?)"},
      {"BASE10NUM", "%{NUMBER}"},
      {"BASE16NUM", "[-+]?(?:0[xX])?[[:xdigit:]]+"},
      // Networks
      {"IPV4_OCTET", R"(25[0-5]|2[0-4]\d|[01]?\d?\d)"},
      {"IPV4", R"(\b%{IPV4_OCTET}(?:\.%{IPV4_OCTET}){3}\b)"},
      {"IPV6_GROUP", "[[:xdigit:]]{1,4}"},
      {"IPV6_END", R"(%{IPV4}|%{IPV6_GROUP}\b)"},
      {"IPV6", R"((?:\b(?:%{IPV6_GROUP}:){6}(?:%{IPV4}|%{IPV6_GROUP}:%{IPV6_GROUP}\b)|)"
               R"((?:\b%{IPV6_GROUP}(?::%{IPV6_GROUP}){0,6}|\B)::(?:(?:%{IPV6_GROUP}:){0,6}%{IPV6_END}|\B))(?:%[\w.-]+)?)"},
      {"IP", "%{IPV6}|%{IPV4}"},
      {"HOSTNAME", R"(\b\w[\w-]*(?:\.\w[\w-]*)*\.?)"},
      {"IPORHOST", "%{IPV6}|%{HOSTNAME}"},
      {"HOSTPORT", "%{IPORHOST}:%{POSINT}"},
      {"MAC", R"(\b(?:[[:xdigit:]]{2}(?:[:-][[:xdigit:]]{2}){5}|[[:xdigit:]]{4}(?:\.[[:xdigit:]]{4}){2})\b)"},
      // Paths and URIs
      {"UNIXPATH", R"re(/[^\s"'<>|]*)re"},
      {"WINPATH", R"re((?:[A-Za-z]:|\\)\\[^"<>|?*\r\n]*)re"},
      {"PATH", "%{UNIXPATH}|%{WINPATH}"},
      {"URIPROTO", "[A-Za-z][A-Za-z0-9+.-]*"},
      {"URIHOST", R"((?:\[%{IPV6}\]|%{HOSTNAME})(?::\d+)?)"},
      {"URIPATH", R"re(/[^\s?#"<>]*)re"},
      {"URIPARAM", R"re(\?[^\s"<>]*)re"},
      {"URIPATHPARAM", "%{URIPATH}%{URIPARAM}?"},
      {"URI", R"re(%{URIPROTO}://(?:[^\s/@]+@)?%{URIHOST}?(?:[/?#][^\s"<>]*)?)re"},
      // Times
      {"YEAR", R"(\d{4}|\d\d)"},
      {"MONTH", R"(\b(?i:jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|(?:sept|nov|dec)ember|sept?|nov|dec|)"
                R"(oct(?:ober)?)\b)"},
      {"MONTHNUM", "1[0-2]|0?[1-9]"},
      {"MONTHDAY", R"(3[01]|[12]\d|0?[1-9])"},
      {"DAY", R"(\b(?:(?:Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day|Mon|Tue|Wed|Thu|Fri|Sat|Sun)\b)"},
      {"HOUR", R"(2[0-3]|[01]?\d)"},
      {"MINUTE", R"([0-5]\d)"},
      {"SECOND", R"((?:60|[0-5]?\d)(?:[.,:]\d+)?)"},
      {"TIME", "%{HOUR}:%{MINUTE}(?::%{SECOND})?"},
      {"TZ", R"(\b[A-Z]{2,5}\b)"},
      {"ISO8601_TIMEZONE", "Z|[-+]%{HOUR}(?::?%{MINUTE})?"},
      {"TIMESTAMP_ISO8601", "%{YEAR}-%{MONTHNUM}-%{MONTHDAY}[T ]%{TIME}%{ISO8601_TIMEZONE}?"},
      {"DATE_US", "%{MONTHNUM}[/-]%{MONTHDAY}[/-]%{YEAR}"},
      {"DATE_EU", "%{MONTHDAY}[./-]%{MONTHNUM}[./-]%{YEAR}"},
      {"DATE", "%{DATE_US}|%{DATE_EU}"},
      {"DATESTAMP", "%{DATE}[ -]%{TIME}"},
      {"HTTPDATE", R"(%{MONTHDAY}/%{MONTH}/%{YEAR}:%{TIME} [-+]\d{4})"},
      {"SYSLOGTIMESTAMP", "%{MONTH} +%{MONTHDAY} %{TIME}"},
      // Syslog
      {"SYSLOGHOST", "%{IPORHOST}"},
      {"PROG", R"([^\s\[\]:]+)"},
      {"SYSLOGPROG", R"(%{PROG:program}(?:\[%{POSINT:pid}\])?)"},
  };
  return kPatterns;
}

}  // namespace sluice::transform
