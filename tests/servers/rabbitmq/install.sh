#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Puts Debian's RabbitMQ and Erlang, and pika from PyPI, into the user's cache. Safe to run again.
set -euo pipefail

here=$(dirname "$0")
cache=${XDG_CACHE_HOME:-$HOME/.cache}/sluice # server.py and python.sh name the same folders
target=$cache/rabbitmq
erlang=$cache/debian-rabbitmq-server/usr/lib/erlang

# Installing erlang-base would start epmd as a service, so Erlang is only unpacked too.
"$here/../unpack-deb.sh" rabbitmq-server amqp-tools librabbitmq4 libpopt0 \
  erlang-{asn1,base,crypto,eldap,inets,mnesia,os-mon,parsetools,public-key,runtime-tools,ssl,syntax-tools,tools,xmerl}
# Debian's start scripts ignore the variable that relocates Erlang.
sed -i --follow-symlinks "s|ROOTDIR=/usr/lib/erlang|ROOTDIR=\$ERL_ROOTDIR|" "$erlang"/bin/erl "$erlang"/erts-*/bin/erl

"$here/../pip-install.sh" --keep-wheels "$target" "$here/requirements.txt"
echo "pika is in $target"
