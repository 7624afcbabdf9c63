sh /promenade/hand-over
