;; Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
(let* ((kind (read)) (mib (read)) (kept (read)) (count (read)) (blocks (make-array kept)))
  (dotimes (i count)
    (setf (aref blocks (mod i kept))
          (if (eq kind 'arrays)
              (make-array (ash mib 17) :element-type 'fixnum :initial-element (1+ i))
              (make-list (ash mib 16) :initial-element i))))
  (format t "~d~%" (length blocks)))
